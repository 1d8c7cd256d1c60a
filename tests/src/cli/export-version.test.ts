import { expect, it } from 'vitest';
import { CliWorld } from '../../support/worlds/cli-world.ts';

it('an export has version 2 once balanceTotals is set, and keeps its value', async () => {
  const world = await CliWorld.start();
  const exportWith = async (value: boolean) => {
    await world.cli(`placement policy balanceTotals=${value}`);
    const { version, policy } = JSON.parse((await world.cli('export')).out);
    return [version, policy.balanceTotals];
  };
  expect(await exportWith(false)).toEqual([2, false]);
  expect(await exportWith(true)).toEqual([2, true]);
});
