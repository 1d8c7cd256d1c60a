import { dialLane, type DialOptions } from './dial.ts';

type Asking = Pick<DialOptions, 'net' | 'clock' | 'self' | 'peer' | 'address' | 'ownAddress' | 'roster'>;

/** Says hello to a node that is not a member, and hangs up. Returns whether that node has a group other than this member's. */
export async function belongsToOtherGroup(asking: Asking): Promise<boolean> {
  const own = asking.roster()?.group;
  let isOther = false;
  const dialing: DialOptions = {
    ...asking,
    onRoster: (roster) => {
      isOther = roster !== null && roster.group !== own;
    },
    admit: () => null,
    onFrame: () => {},
    onClosed: () => {},
  };
  await dialLane(dialing, 'control').then(
    ({ connection }) => connection.terminate(),
    // A node of another group refuses the hello, and its refusal carries its roster.
    () => {},
  );
  return isOther;
}
