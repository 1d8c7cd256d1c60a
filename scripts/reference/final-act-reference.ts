import { FINAL_ACTS, finalActRow, type FinalAct } from '../../placement/model/final-acts.ts';
import { table } from './pages.ts';

export function finalActTable(): string {
  const rows = Object.keys(FINAL_ACTS).map((act) => {
    const { commands, cost, needsYes, isGuarded } = finalActRow(act as FinalAct);
    return [commands, cost, needsYes ? 'needs `--yes`' : 'gets a warning', isGuarded ? 'refuses' : ''];
  });
  return table(['command', 'what it costs', 'a script', 'a protected resource'], rows);
}
