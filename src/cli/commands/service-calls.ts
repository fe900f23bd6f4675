// What the commands for services import on use, so that the other commands need not load it.
export { listRegistry, setNodeState, setNodeWeight } from '../../services/internal.ts';
