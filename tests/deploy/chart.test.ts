// What the chart makes of its values. These need Helm, but no cluster.
import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { runTool } from './tools.ts';

/** Renders the chart. Helm reads a file's numbers as floats, as it does those of `--reuse-values`. */
function render(values: object, release = 'evenkeel'): string {
  const input = JSON.stringify({ image: { repository: 'registry:5000/evenkeel' }, ...values });
  return runTool('helm', ['template', release, 'deploy/helm/evenkeel', '--values', '-'], { input });
}

function find(manifests: string, kind: string, name: string) {
  return parseAllDocuments(manifests)
    .map((document) => document.toJS())
    .find((object) => object?.kind === kind && object.metadata.name === name);
}

it.each([20261226, 0, '1.10', '1@sha256:0a1b'])('the image has the tag %j as it is written', (tag) => {
  expect(render({ image: { repository: 'evenkeel', tag } })).toContain(`image: "evenkeel:${tag}"`);
});

it.each([
  [{ image: { repository: 'registry:5000/evenkeel:1' } }, 'give the tag as image.tag'],
  [{ image: { repository: 'evenkeel', tag: 'sha256:0a1b' } }, 'TAG@sha256:DIGEST'],
  [{ storage: { size: 10 } }, 'such as 10Gi'],
  [{ storage: { size: '10GB' } }, 'such as 10Gi'],
  [{ storage: { size: '1.2.3Gi' } }, 'such as 10Gi'],
])('%j is refused with advice', (values, advice) => {
  expect(() => render(values)).toThrow(advice);
});

it.each(['1st', 'eu.prod', 'a'.repeat(37)])(
  'the release name %s, which no service can have, is refused',
  (name) => {
    expect(() => render({}, name)).toThrow(/choose .* release name/);
  },
);

it('an IP address in tls.hosts is certified as an address', () => {
  const hosts = ['192.0.2.7', 'evenkeel.example.org'];
  const { data } = find(render({ tls: { hosts } }), 'Secret', 'evenkeel-0-tls');
  const certificate = new X509Certificate(Buffer.from(data['tls.crt'], 'base64'));
  expect(certificate.checkIP('192.0.2.7')).toBe('192.0.2.7');
  expect(certificate.checkHost('evenkeel.example.org')).toBe('evenkeel.example.org');

  const { spec } = find(render({ tls: { hosts, source: 'cert-manager' } }), 'Certificate', 'evenkeel-0');
  expect(spec.ipAddresses).toEqual(['127.0.0.1', '::1', '192.0.2.7']);
  expect(spec.dnsNames).not.toContain('192.0.2.7');
});
