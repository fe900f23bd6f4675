// A member with the machine `office`, whose inspector may edit.
import { MachineApi } from '../../../src/inspector/page/machines/machine-api.ts';
import { PatchEdit } from '../../../src/inspector/page/machines/patch-edit.ts';
import { Office } from '../cluster/office.ts';
import { editable, secret } from './editing.ts';

export async function editableOffice(options = {}) {
  const member = await editable({ machines: { office: Office }, ...options });
  const access = { url: `${member.url}/v1/`, token: () => secret('anna'), onDenied() {} };
  const api = new MachineApi(access, 'office');
  /** Opens a patch as the page does, without a browser. With `text`, it asks for the review. */
  const begin = async (intent, text?: string, fields = {}) => {
    const edit = new PatchEdit({ api, author: () => 'anna', onChange() {} }, intent);
    edit.reason = 'why';
    await edit.advance();
    if (text === undefined) return edit;
    Object.assign(edit, { draft: { format: 'json', text }, ...fields });
    await edit.advance();
    return edit;
  };
  const read = async (path: string) => (await api.state({ path })).value;
  return { ...member, api, begin, read, office: member.cluster.machines.office };
}
