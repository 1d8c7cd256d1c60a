import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CONTAINER_DATA, localCommandLines, readCompose } from './support/processes/compose.ts';

const compose = readCompose();
const services = Object.entries(compose.services);

describe('docker-compose.yml', () => {
  it('has three nodes with a volume each and the same image', () => {
    expect(services.map(([name]) => name)).toEqual(['n1', 'n2', 'n3']);
    for (const [name, { volumes, image }] of services) {
      const ownKeys = { source: 'secrets', read_only: true, volume: { subpath: `member/${name}` } };
      expect(volumes).toMatchObject([`${name}:${CONTAINER_DATA}`, ownKeys]);
      expect(image).toBe('evenkeel');
    }
  });

  it('starts every node with one constant command line that differs in the name alone', () => {
    const [[, first] = []] = services;
    for (const [name, { command }] of services) {
      expect(command).toContain(`--node-id=${name}`);
      expect(command).toContain('--initial-cluster-state=new');
      expect(command).not.toContain('--insecure');
      const asFirst = command.map((argument) => argument.replace(`--node-id=${name}`, '--node-id=n1'));
      expect(asFirst).toEqual(first?.command);
    }
  });

  it('checks liveness, not readiness: without a quorum nothing is restarted', () => {
    const dockerfile = readFileSync(join(import.meta.dirname, '..', 'Dockerfile'), 'utf8');
    for (const [, { healthcheck, restart }] of services) {
      expect(healthcheck.test.join(' ')).toContain('/livez');
      expect(restart).toBe('unless-stopped');
    }
    expect(dockerfile).toMatch(/HEALTHCHECK[^]*\/livez/);
    expect(dockerfile).toMatch(/^USER 1000:1000$/m);
  });

  it('gives every container a read-only root', () => {
    for (const service of [compose.init, ...Object.values(compose.services)])
      expect(service.read_only).toBe(true);
  });

  it('publishes on loopback only', () => {
    const published = services.flatMap(([, { ports }]) => ports);
    expect(published).toEqual(['127.0.0.1:7401:7401', '127.0.0.1:7402:7401', '127.0.0.1:7403:7401']);
  });
});

describe('its command lines on this machine', () => {
  const places = Object.fromEntries(
    ['n1', 'n2', 'n3'].map((name, i) => [
      name,
      { clientPort: 8001 + i, peerPort: 9001 + i, directory: `/data/${name}` },
    ]),
  );

  it('change in hosts, ports and directories and in nothing else', () => {
    const local = localCommandLines(compose, places, '/keys')['n2'] ?? [];
    const original = compose.services['n2']?.command ?? [];
    const changed = local.filter((argument) => !original.includes(argument));
    expect(local).toHaveLength(original.length);
    expect(changed).toContain('--data-dir=/data/n2');
    for (const argument of changed) expect(argument).toMatch(/127\.0\.0\.1:[89]00[1-3]$|=\/(data|keys)\//);
  });

  it('cannot be had where a host is not known', () => {
    expect(() => localCommandLines(compose, { n1: places['n1']! }, '/keys')).toThrow('no place for n2');
  });
});
