// What the views of one machine have in common.
import type { TemplateResult } from '../html.ts';
import type { MachineApi, MachineInfo, SeenMessage } from './machine-api.ts';
import type { MessageAction } from './message-edit.ts';
import type { PatchIntent } from './patch-edit.ts';

export interface PanelParts {
  readonly api: MachineApi;
  readonly info: MachineInfo;
  /** The parameters in the fragment of the URL. Others make a new panel. */
  readonly place: URLSearchParams;
  readonly redraw: () => void;
  /** Undefined if the page may not edit. */
  readonly actions: PanelActions | undefined;
}

export interface PanelActions {
  readonly patch: (intent: PatchIntent) => void;
  readonly changeMessage: (message: SeenMessage, action: MessageAction) => void;
}

export interface MachinePanel {
  /** The list that it shows, if it has one. */
  readonly pager?: { readonly readAtMs: number; reload(): Promise<void>; close(): void };
  render(): TemplateResult;
}

/** The fragment for a view of a machine. Empty parameters are left out. */
export function machineLink(machine: string, place: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(place).filter(([, value]) => value !== '');
  return `#${new URLSearchParams([['tab', 'Machines'], ['machine', machine], ...pairs])}`;
}
