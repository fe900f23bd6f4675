// The edits of the page against a real member, without a browser.
import { FileImport } from '../../../src/inspector/page/edit/file-import.ts';
import { KeyEdit } from '../../../src/inspector/page/edit/key-edit.ts';
import { KeysApi } from '../../../src/inspector/page/edit/keys-api.ts';
import { NamespaceUndo } from '../../../src/inspector/page/edit/namespace-undo.ts';
import { PrefixDeletion } from '../../../src/inspector/page/edit/prefix-deletion.ts';
import { editable, secret } from './editing.ts';

/** The page of ben, who may write in the namespace `shop`. */
export async function page(options = {}) {
  const member = await editable(options);
  const api = new KeysApi(
    `${member.url}/v1/`,
    () => secret('ben'),
    () => undefined,
  );
  const parts = { api, author: () => 'ben', onChange() {} };
  const opened = async (edit) => {
    edit.reason = 'a & b';
    await edit.advance();
    return edit;
  };
  const begin = (kind, key, more = {}) =>
    opened(new KeyEdit(parts, { kind, ...more }, { namespace: 'shop', key }));
  /** Types a value, and asks for the review. */
  const reviewed = async (kind, key, change = (text) => text) => {
    const edit = await begin(kind, key);
    edit.draft = { ...edit.draft, text: change(edit.draft.text) };
    await edit.advance();
    return edit;
  };
  const undo = async (revision, prefix = '') => {
    const edit = await opened(new NamespaceUndo(parts, 'shop', prefix));
    edit.revision = String(revision);
    await edit.advance();
    return edit;
  };
  const changes = (prefix = '') => opened(new NamespaceUndo(parts, 'shop', prefix));
  const deletion = (prefix) => opened(new PrefixDeletion(parts, 'shop', prefix));
  const preview = async (fields) => {
    const edit = Object.assign(await opened(new FileImport(parts, 'shop', '')), fields);
    await edit.advance();
    return edit;
  };
  return { ...member, api, begin, changes, deletion, preview, reviewed, undo };
}
