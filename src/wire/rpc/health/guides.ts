/** The page of `docs/guides/` for each check that the troubleshooting guide does not cover. */
const GUIDES: Readonly<Record<string, string>> = {
  members: 'deploy',
  directories: 'backup',
  disks: 'deploy',
  certificates: 'secure',
  tokens: 'secure',
  copies: 'brokers',
  brokers: 'brokers',
  evicted: 'brokers',
  unresponsive: 'brokers',
  storage: 'brokers',
  modes: 'brokers',
  settings: 'brokers',
  moves: 'rebalancing',
  paused: 'rebalancing',
  stops: 'rebalancing',
  appends: 'resources',
  constraints: 'resources',
};

interface Check {
  readonly name: string;
  readonly ok: boolean;
  readonly unknown?: true | undefined;
  readonly detail: string;
}

/** Ends the detail of a failed check with its guide, unless it names one already. */
export function withGuide(check: Check): Check {
  const { name, ok, unknown, detail } = check;
  if (ok || detail.includes('docs/guides/')) return check;
  const guide = (unknown === true ? undefined : GUIDES[name]) ?? 'troubleshooting';
  return { ...check, detail: `${detail} (docs/guides/${guide}.md)` };
}
