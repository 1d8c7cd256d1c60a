// Every case of the benchmark, in the order in which one cluster goes through them.
import { findMethod } from '../../../src/wire/rpc/registry.ts';
import { RpcSocket } from '../load.ts';
import { DEADLINE_MS, get, sdk, type Answer, type Lab, type Params } from './lab.ts';
import { PAGES, READS, type Call, type Job } from './reads.ts';

const FIRST_USES = 20;
const KAFKA_FILES = '--topics $dir/topics.txt --brokers $dir/brokers.txt';

export interface Case {
  /** The interface, then the feature. */
  readonly name: string;
  readonly job: Job;
  /** Whether the case includes the layout that follows it. */
  readonly plans?: boolean;
  readonly run: (lab: Lab) => Promise<Answer | void>;
}

export interface Stage {
  readonly name: string;
  /** Brings the cluster into the state of this stage, which later stages keep. It is measured once, with its layout. */
  readonly event?: Case;
  /** Runs before each measurement, and does not count. */
  readonly before?: (lab: Lab) => Promise<unknown>;
  readonly cases: readonly Case[];
}

function nameOf([method, params = {}]: Call): string {
  const given = Object.entries(params).filter(
    ([key, value]) => key !== 'kind' && !String(value).startsWith('$'),
  );
  return [
    method,
    ...given.map(([key, value]) => `${key}=${typeof value === 'object' ? '…' : (value as string)}`),
  ].join(' ');
}

function pathOf(method: string, params: Params): string {
  const query = new URLSearchParams(params as Record<string, string>);
  const path = findMethod(method)?.http?.path.replace(/\{(\w+)\}/g, (_, key: string) => {
    const value = query.get(key) ?? '';
    query.delete(key);
    return encodeURIComponent(value);
  });
  return `/v1${path}?${query.toString()}`;
}

function rpcCase(job: Job, call: Call): Case {
  return { name: `rpc ${nameOf(call)}`, job, run: async (lab) => ({ bytes: await lab.overSocket(...call) }) };
}

function cliCase(job: Job, line: string): Case {
  return { name: `cli ${line.replace(/\$dir\/|\$/g, '')}`, job, run: (lab) => lab.cli(line) };
}

function httpCase(job: Job, name: string, path: (lab: Lab) => string): Case {
  return { name, job, run: async (lab) => ({ bytes: await get(lab.cluster.endpoints, path(lab)) }) };
}

const reads = READS.flatMap(([job, call, ...commands]): Case[] => {
  const [method, params = {}] = call;
  const viaSdk = async (lab: Lab): Promise<void> =>
    void (await lab.admin.call(method as 'export', lab.fill(params)));
  return [
    rpcCase(job, call),
    httpCase(job, `http ${nameOf(call)}`, (lab) =>
      pathOf(method, { deadlineMs: DEADLINE_MS, ...lab.fill(params) }),
    ),
    ...(findMethod(method)?.isDocument ? [] : [{ name: `sdk ${nameOf(call)}`, job, run: viaSdk }]),
    ...commands.map((line) => cliCase(job, line)),
  ];
});

const pages = Object.entries(PAGES).map(([page, calls]): Case => ({
  name: `console ${page}`,
  job: page === 'history' ? 'fixed' : 'linear',
  async run(lab) {
    let bytes = 0;
    for (const call of calls) bytes += await lab.overSocket(...call);
    return { bytes };
  },
}));

const scrape = httpCase('linear', 'metrics', () => '/metrics');

function routerCase(job: Job, name: string, { copies = false, namesOne = true, uses = 1 }): Case {
  return {
    name: `sdk router ${name}`,
    job,
    async run({ connection, file }) {
      const used = file.resources.slice(0, uses).map((resource) => resource.name);
      const router = await sdk.connectRouter({
        ...connection,
        timeoutMs: DEADLINE_MS,
        copies,
        ...(namesOne && { resources: used }),
      });
      try {
        for (const resource of used) await router.send(resource, 'k', async () => 'answer');
      } finally {
        router.close();
      }
    },
  };
}

function copiesOf({ file, broker }: Lab): string[] {
  return file.assignments.filter(({ replicas }) => replicas.includes(broker.id)).map(({ shard }) => shard);
}

/** Resolves once the node has answered a heartbeat with these states. */
function reportCopies(lab: Lab, state: 'loading' | 'failed', shards: string[]): Promise<void> {
  lab.copyStates = shards.map((shard) => ({ shard, state }));
  return new Promise((resolve) => lab.brokers.clientOf(lab.broker.id).beatSoon(resolve));
}

async function watchBriefly({ cluster }: Lab): Promise<Answer> {
  const socket = await RpcSocket.connect(cluster.endpoints);
  try {
    const { watchId } = (await socket.call('watch', {})) as { watchId: number };
    await socket.call('unwatch', { watchId });
    return { bytes: socket.bytesRead };
  } finally {
    socket.close();
  }
}

const others: Case[] = [
  httpCase('fixed', 'http /readyz', () => '/readyz'),
  cliCase('linear', 'backup create $dir/$new.backup'),
  cliCase('linear', 'backup verify $dir/first.backup'),
  cliCase('linear', 'restore $dir/first.backup --data-dir $dir/$new --force'),
  cliCase('linear', 'doctor $dir/restored'),
  cliCase('linear', `kafka levels ${KAFKA_FILES}`),
  cliCase('linear', `kafka plan ${KAFKA_FILES} --remove 0 --out $dir/$new`),
  cliCase('linear', 'plan -f $dir/cluster.json'),
  cliCase('linear', 'simulate --live --events $dir/drain.json'),
  cliCase('linear', 'apply -f $dir/resources.json --dry-run'),
  cliCase('linear', 'broker set $broker --weight 3 --dry-run'),
  cliCase('linear', 'resource create $new --shards 3 --dry-run'),
  routerCase('linear', 'of one resource', {}),
  routerCase('linear', 'with copies', { copies: true }),
  routerCase('linear', `with ${FIRST_USES} first uses`, { namesOne: false, uses: FIRST_USES }),
  { name: 'rpc watch', job: 'fixed', run: watchBriefly },
];

const label: Call = ['resource.alter', { name: '$resource', labels: { round: '$new' } }];
const relabel = (lab: Lab): Promise<unknown> => lab.call(...label);

async function addShard(lab: Lab): Promise<void> {
  await lab.call('resource.create', { name: '$new', shards: 1, replicationFactor: 1 });
  await lab.planned();
}

const WRITES: Case[] = [
  rpcCase('fixed', label),
  cliCase('fixed', 'resource alter $resource --label round=$new'),
  cliCase('fixed', 'broker set $broker --label round=$new'),
  cliCase('fixed', 'resource create $new --shards 3 --replication-factor 1 --wait'),
  cliCase('linear', 'resource alter --all --label round=$new --yes'),
  {
    name: 'sdk copyStates loading',
    job: 'linear',
    run: (lab) => reportCopies(lab, 'loading', copiesOf(lab)),
  },
  { name: 'sdk copyStates cleared', job: 'fixed', run: (lab) => reportCopies(lab, 'loading', []) },
  {
    name: 'sdk reportAddresses',
    job: 'linear',
    run(lab) {
      const address = lab.fill('$new:1');
      return lab.brokers
        .clientOf(lab.broker.id)
        .reportAddresses(copiesOf(lab).map((shard) => ({ shard, address })));
    },
  },
];

/** The reads that count or judge the whole cluster, and so depend on its state. One interface is enough for them. */
const JUDGING =
  /^rpc (cluster\.(health|status)|broker\.|shard\.(explain|list unh)|move\.|placement\.(levels by|sh|r|pl|st))/;
const judging = [scrape, ...reads.filter(({ name }) => JUDGING.test(name))];

export const STAGES: readonly Stage[] = [
  { name: 'at rest', cases: [...reads, scrape, ...pages, ...others] },
  { name: 'after a label', before: relabel, cases: judging },
  { name: 'after a new shard', before: addShard, cases: judging },
  { name: 'writes', cases: WRITES.map((each) => ({ ...each, plans: true })) },
  {
    name: 'moves await approval',
    event: {
      name: 'sdk a broker joins',
      job: 'linear',
      run: (lab) => lab.join([{ ...lab.broker, id: 'new' }]),
    },
    before: relabel,
    cases: judging,
  },
  {
    name: 'moves are open',
    event: cliCase('linear', 'broker drain $broker'),
    before: relabel,
    cases: judging,
  },
  {
    name: 'copies have failed',
    event: {
      name: 'sdk copyStates failed',
      job: 'linear',
      run: (lab) => reportCopies(lab, 'failed', copiesOf(lab)),
    },
    before: relabel,
    cases: judging,
  },
  {
    name: 'most brokers are lost',
    event: { name: 'sdk brokers end', job: 'linear', run: (lab) => lab.loseBrokers() },
    before: relabel,
    cases: judging,
  },
];
