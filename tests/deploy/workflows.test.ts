import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ROOT, runTool } from './tools.ts';

it('actionlint accepts the workflows', () => {
  expect(
    runTool(
      'actionlint',
      ['ci', 'nightly', 'release'].map((name) => `.github/workflows/${name}.yml`),
    ),
  ).toBe('');
});

it('a job that calls conda runs on an image that has it', () => {
  const { jobs } = parse(readFileSync(join(ROOT, '.github/workflows/ci.yml'), 'utf8'));
  const withConda = Object.values<Record<string, unknown>>(jobs).filter((job) =>
    JSON.stringify(job).includes('"conda '),
  );
  expect(withConda.map((job) => job['runs-on'])).toEqual(['ubuntu-24.04']);
});

it('the base image has the version of Node that the package requires', () => {
  const [, major] = /^ARG BASE=node:(\d+)\./m.exec(readFileSync(join(ROOT, 'Dockerfile'), 'utf8')) ?? [];
  expect(JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).engines.node).toBe(`>=${major}`);
});

it.each(['ci', 'nightly', 'release'])('all jobs of %s run on the image whose packages they name', (name) => {
  const { jobs } = parse(readFileSync(join(ROOT, `.github/workflows/${name}.yml`), 'utf8'));
  const runners = Object.values<Record<string, unknown>>(jobs).map((job) => job['runs-on']);
  expect(new Set(runners)).toEqual(new Set(['ubuntu-24.04']));
});
