import { afterAll, describe, expect, it } from 'vitest';
import { endpointsOfLastCluster, type Probe } from '../../../../src/cli/framework/repeated-endpoints.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';
import { freePorts } from '../../../support/processes/cluster.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { SecuredNodes } from '../../../support/worlds/secured-nodes.ts';

describe('two clusters with one id', async () => {
  const [a, b] = await Promise.all([1, 2].map(() => new SecuredNodes().start(1, { auth: 'accept' })));
  const home = await temporaryDirectory();
  afterAll(() => Promise.all([a!.stop(), b!.stop(), home.remove()]));
  const cli = (line: string, ...endpoints: string[]) =>
    runCli([...line.split(' '), ...endpoints.flatMap((each) => ['--endpoints', each])], {
      env: { HOME: home.path },
    });
  const [inA, inB] = [a!.address(), b!.address()];
  const resourcesOf = async (endpoint: string) => (await cli('resource list -o name', endpoint)).out;
  for (const endpoint of [inA, inB]) await cli('resource create orders --shards 1', endpoint);

  it('the last --endpoints counts, with a warning', async () => {
    const { code, note } = await cli('resource delete orders --yes', inA, inB);
    expect([code, note]).toEqual([
      0,
      expect.stringContaining(`the last --endpoints counts. Ignoring ${inA},`),
    ]);
    expect([await resourcesOf(inA), await resourcesOf(inB)]).toEqual([expect.stringContaining('orders'), '']);
  });

  it('the first does not stand in for a last one that is down', async () => {
    const [port] = await freePorts(1);
    expect((await cli('resource delete orders --yes', inA, `127.0.0.1:${port}`)).code).toBe(5);
    expect(await resourcesOf(inA)).toContain('orders');
  });

  it('two names of one cluster get no warning', async () => {
    expect(await cli('resource list', inA, `http://${inA}`)).toMatchObject({ code: 0, note: '' });
  });

  it('a profile keeps only the last', async () => {
    await cli('profile set prod', inA, `http://${inB}`);
    expect(JSON.parse((await cli('profile list -o json')).out).items[0].endpoints).toBe(`http://${inB}`);
  });
});

/** Cluster `a` has the nodes a1 to a3, and so on. Returns the endpoints that are chosen while some nodes are down. */
function chosen(
  flags: string,
  down: string[],
  { peerSuffix = '', reply = null as Probe['reply'] | null } = {},
) {
  const lists = flags.split(' ').map((flag) => flag.split(','));
  const probes = lists.flat().map((host): Probe => {
    const nodes = [1, 2, 3].map((n) => `${host[0]}${n}`);
    const members = nodes.map((node) => ({ host: node + peerSuffix, isDown: down.includes(node) }));
    return {
      endpoint: `${host}:7401`,
      isInLastFlag: lists.at(-1)!.includes(host),
      reply: down.includes(host) ? 'silent' : (reply ?? { directories: nodes, members }),
    };
  });
  return endpointsOfLastCluster(probes).join().replaceAll(':7401', '');
}

it.each([
  ['a1 a2 a3', [], 'a3,a1,a2'],
  ['a1 a2 a3', ['a1'], 'a3,a1,a2'],
  ['a1 a2 a3', ['a3'], 'a3,a1,a2'],
  ['a1 a2 a3', ['a1', 'a2', 'a3'], 'a1,a2,a3'],
  ['a1,a2 b1,b2', [], 'b1,b2'],
  ['a1,a2 b1,b2', ['a1', 'b1'], 'b1,b2'],
  ['b1 a1 b2', [], 'b2,b1'],
  ['a1 b1', ['b1'], 'b1'],
  ['a1 b1', ['a3', 'b1'], 'b1'],
])('of the flags %s, with %j down, a command calls %s', (flags, down, expected) => {
  expect(chosen(flags, down)).toBe(expected);
});

it('counts the missing members where nodes have a network of their own', () => {
  expect(chosen('a1 a3', ['a3'], { peerSuffix: '.peers' })).toBe('a3,a1');
  expect(chosen('a1,a2,a3 b1', ['a3', 'b1'], { peerSuffix: '.peers' })).toBe('b1');
});

it('keeps every node for a broker, whose credentials may not list the members', () => {
  expect(chosen('a1 a2 a3', ['a3'], { reply: 'forbidden' })).toBe('a3,a1,a2');
});
