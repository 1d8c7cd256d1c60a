import type { Move, Reports } from '../model/index.ts';

/** Whether the owner has said that a move must wait for long work. Such a move takes no slot. */
export function isBusy({ reports }: { readonly reports: Reports }, shard: string, move: Move): boolean {
  return move.awaitsWork === true && reports.ownersWork?.get(shard) === 'busy';
}
