import { FINAL_ACTS, finalActRow, type FinalAct } from '../../placement/model/final-acts.ts';
import { table } from './pages.ts';

export function finalActTable(): string {
  const rows = Object.keys(FINAL_ACTS).map((act) => {
    const { commands, cost, isGuarded } = finalActRow(act as FinalAct);
    return [commands, cost, isGuarded ? 'refuses' : ''];
  });
  return table(['command', 'what it costs', 'a protected resource'], rows);
}
