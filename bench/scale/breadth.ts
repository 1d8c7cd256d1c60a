/**
 * Times each feature through each interface, at a size and at ten times that size. It flags what grows faster than its
 * job or stalls the node. Linux only.
 *   npm run bench -- breadth [--shards 1000] [--seed 1] [--shapes huge,tiny] [--cases REGEX] [--rounds 2] [--all] [--list]
 *   npm run bench -- breadth --elections [--shards 10000] [--shapes services,rich]
 */
import { parseArgs } from 'node:util';
import { SimRandom } from '../../sim/world/random.ts';
import { STAGES } from '../support/breadth/cases.ts';
import { checkElections, ELECTIONS_HEADER } from '../support/breadth/elections.ts';
import { Lab } from '../support/breadth/lab.ts';
import { measureAll, titleOf } from '../support/breadth/measure.ts';
import { readsWithoutCase } from '../support/breadth/reads.ts';
import { drawCluster, SHAPES, type ClusterFile, type Shape } from '../support/breadth/shapes.ts';
import { FACTOR, flagsOf, tableOf, type Row, type Sample } from '../support/breadth/verdict.ts';

/** All shapes together would take a quarter of an hour. */
const DRAWN_SHAPES = 2;

const { values } = parseArgs({
  options: {
    shards: { type: 'string' },
    seed: { type: 'string', default: '1' },
    shapes: { type: 'string' },
    cases: { type: 'string', default: '' },
    rounds: { type: 'string', default: '2' },
    all: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    elections: { type: 'boolean', default: false },
  },
});
const [shards, seed] = [Number(values.shards ?? (values.elections ? 10_000 : 1_000)), Number(values.seed)];
const drawn = new SimRandom(seed).shuffle(Object.keys(SHAPES)).slice(0, DRAWN_SHAPES);
const named = values.shapes === 'all' ? Object.keys(SHAPES) : values.shapes?.split(',');
const shapes = (named ?? (values.elections ? ['services', 'rich'] : drawn)) as Shape[];
const choice = {
  cases: new RegExp(values.cases),
  rounds: Number(values.rounds),
  profiles: Boolean(process.env['BENCH_PROFILE']),
};
const titles = STAGES.flatMap((stage) =>
  [stage.event ?? [], stage.cases].flat().map((each) => titleOf(stage, each)),
).filter((title) => choice.cases.test(title));

function draw(shape: Shape, size: number): ClusterFile {
  const file = drawCluster(shape, { shards: size, seed });
  console.error(
    `${shape}: ${file.assignments.length} shards of ${file.resources.length} resources, on ${file.brokers.length} brokers`,
  );
  return file;
}

const isFlagged = (row: Row): boolean => flagsOf(row).length > 0;

async function compareSizes(): Promise<boolean> {
  const rows: Row[] = [];
  for (const shape of shapes) {
    const measureAt = (size: number): Promise<Map<string, Sample>> =>
      Lab.with(draw(shape, size), (lab) => measureAll(lab, choice));
    const [smalls, larges] = [await measureAt(shards), await measureAt(FACTOR * shards)];
    const own = [...larges].map(([title, large]) => ({
      shape,
      title,
      small: smalls.get(title) as Sample,
      large,
    }));
    console.log(`${tableOf(values.all || values.cases !== '' ? own : own.filter(isFlagged))}\n`);
    rows.push(...own);
  }
  const flagged = rows.filter(isFlagged);
  const missing = readsWithoutCase();
  console.log(
    `seed ${seed}, ${shards} → ${FACTOR * shards} shards: ${flagged.length} of ${rows.length} rows are flagged`,
  );
  console.log(
    `the peak memory of a node: ${Math.max(...rows.map(({ large }) => large.peakMib)).toFixed(0)} MiB`,
  );
  if (missing.length > 0) console.log(`read methods without a case: ${missing.join(', ')}`);
  return missing.length === 0 && rows.every(({ small, large }) => (small.error ?? large.error) === undefined);
}

async function elections(): Promise<boolean> {
  console.log(ELECTIONS_HEADER);
  const verdicts: boolean[] = [];
  for (const shape of shapes) verdicts.push(await checkElections(shape, draw(shape, FACTOR * shards)));
  return verdicts.every(Boolean);
}

if (![shards, seed, choice.rounds].every((number) => Number.isInteger(number) && number > 0))
  throw new Error('--shards, --seed and --rounds take a whole number above 0');
if (!shapes.every((shape) => Object.hasOwn(SHAPES, shape)))
  throw new Error(`--shapes takes all, or some of ${Object.keys(SHAPES).join(', ')}`);
if (titles.length === 0) throw new Error('--cases matches no case. --list prints them');
if (values.list) console.log(titles.join('\n'));
else process.exitCode = (await (values.elections ? elections() : compareSizes())) ? 0 : 1;
