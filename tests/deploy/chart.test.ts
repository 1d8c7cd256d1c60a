// What the chart makes of its values. These need Helm, but no cluster.
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { temporaryDirectory } from '../support/data-directories.ts';
import type { Resource } from './kubernetes/control-plane.ts';
import { ROOT, runTool } from './tools.ts';

/** Renders the chart. Helm reads a file's numbers as floats, as it does those of `--reuse-values`. */
function render(values: object, release = 'evenkeel'): string {
  const input = JSON.stringify({ image: { repository: 'registry:5000/evenkeel' }, ...values });
  return runTool(
    'helm',
    ['template', release, 'deploy/helm/evenkeel', '--namespace', 'prod', '--values', '-'],
    { input },
  );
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
  [{ tls: { source: 'cert-manager', certManager: { issuerRef: { name: 'ours' } } } }, 'set tls.caSecret'],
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

it('a parent chart may pass its condition', () => {
  expect(render({ enabled: true })).toContain('kind: StatefulSet');
});

const BACKUP = { enabled: true, claimName: 'backups' };
const MONITORING = { rules: true, serviceMonitor: true, openMetrics: true, job: 'ours' };

it('with tls.caSecret, nothing trusts the ca.crt that cert-manager writes', () => {
  const tls = { source: 'cert-manager', caSecret: 'intermediate' };
  const manifests = render({ tls, backup: BACKUP, monitoring: MONITORING });
  const sourcesOfCa = ({ template }: Resource) =>
    template.spec.volumes
      .flatMap(({ projected }: Resource) => projected?.sources ?? [])
      .filter(({ secret }: Resource) => secret.items.some(({ key }: Resource) => key === 'ca.crt'))
      .map(({ secret }: Resource) => secret.name);
  expect(sourcesOfCa(find(manifests, 'StatefulSet', 'evenkeel').spec)).toEqual(Array(7).fill('intermediate'));
  expect(sourcesOfCa(find(manifests, 'CronJob', 'evenkeel-backup').spec.jobTemplate.spec)).toEqual([
    'intermediate',
  ]);
  const [{ tlsConfig }] = find(manifests, 'ServiceMonitor', 'evenkeel').spec.endpoints;
  expect(tlsConfig.ca.secret.name).toBe('intermediate');
});

it.each(['check', 'load', 'join'])('the restore job %s runs wherever the nodes can', (step) => {
  const manifests = render({
    image: { repository: 'evenkeel', pullSecrets: ['registry'] },
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ operator: 'Exists' }],
    backup: BACKUP,
    restore: { step },
  });
  const node = find(manifests, 'StatefulSet', 'evenkeel').spec.template.spec;
  const { imagePullSecrets, nodeSelector, tolerations, securityContext } = node;
  const [{ image, resources }] = node.containers;
  expect(find(manifests, 'Job', `evenkeel-restore-${step}`).spec.template.spec).toMatchObject({
    imagePullSecrets,
    nodeSelector,
    tolerations,
    securityContext,
    containers: [{ image, resources }],
  });
});

it('the settings of pods reach those of backups, restores and the test', () => {
  const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [] };
  const manifests = render({
    podLabels: { team: 'streams', 'app.kubernetes.io/component': 'ours' },
    podAnnotations: { 'sidecar.istio.io/inject': 'false' },
    priorityClassName: 'high',
    nodeSelector: { disk: 'ssd' },
    affinity: { nodeAffinity, podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [] } },
    podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
    backup: BACKUP,
    restore: { step: 'load' },
  });
  const pods = {
    backup: find(manifests, 'CronJob', 'evenkeel-backup').spec.jobTemplate.spec.template,
    restore: find(manifests, 'Job', 'evenkeel-restore-load').spec.template,
    test: find(manifests, 'Pod', 'evenkeel-test'),
  };
  for (const [component, { metadata, spec }] of Object.entries(pods)) {
    expect(metadata).toMatchObject({
      labels: { team: 'streams', 'app.kubernetes.io/component': component },
      annotations: { 'sidecar.istio.io/inject': 'false' },
    });
    expect(spec).toMatchObject({
      priorityClassName: 'high',
      nodeSelector: { disk: 'ssd' },
      restartPolicy: 'Never',
    });
    expect(spec.affinity).toEqual({ nodeAffinity });
    expect(spec.securityContext).not.toHaveProperty('runAsUser');
  }
});

it("a job can do without the nodes' sidecar", () => {
  const inject = (value: string) => ({ podAnnotations: { 'linkerd.io/inject': value } });
  const manifests = render({ ...inject('enabled'), jobs: inject('disabled') });
  const pods = [
    find(manifests, 'StatefulSet', 'evenkeel').spec.template,
    find(manifests, 'Pod', 'evenkeel-test'),
  ];
  expect(pods.map(({ metadata }) => metadata.annotations['linkerd.io/inject'])).toEqual([
    'enabled',
    'disabled',
  ]);
});

it('shellcheck accepts the scripts of a restore', () => {
  const scripts = ['deploy/kubernetes/restore.sh', 'deploy/helm/evenkeel/files/restore-job.sh'];
  expect(runTool('shellcheck', scripts)).toBe('');
});

it('alerts have the namespace, and fire only for this cluster and for a backup job that fails', async () => {
  const { spec } = find(render({ backup: BACKUP, monitoring: MONITORING }), 'PrometheusRule', 'evenkeel');
  const rules = spec.groups.flatMap((group: Resource) => group.rules);
  expect(new Set(rules.map(({ labels }: Resource) => labels.namespace))).toEqual(new Set(['prod']));

  const times = (name: string, values: string) => ({
    series: `kube_cronjob_status_last_${name}_time{namespace="prod",cronjob="evenkeel-backup"}`,
    values,
  });
  const lost = (job: string) => ({ series: `evenkeel_raft_lost_members{job="${job}"}`, values: '1x90' });
  const fires = (alert: string, count: number, ...series: object[]) => ({
    interval: '1m',
    input_series: series,
    promql_expr_test: [
      {
        expr: `count(ALERTS{alertname=~"${alert}",alertstate="firing",namespace="prod"}) or vector(0)`,
        eval_time: '80m',
        exp_samples: [{ labels: '{}', value: count }],
      },
    ],
  });
  const { alert: memberLost } = rules.find(({ expr }: Resource) => expr.includes('raft_lost_members'));
  const tests = [
    fires(memberLost, 1, lost('ours'), lost('theirs')),
    fires('.*JobFailing', 1, times('schedule', '9x90')),
    fires('.*JobFailing', 1, times('schedule', '9x90'), times('successful', '5x90')),
    fires('.*JobFailing', 0, times('schedule', '9x90'), times('successful', '10x90')),
  ];
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'rules.json'), JSON.stringify(spec));
  writeFileSync(join(path, 'tests.json'), JSON.stringify({ rule_files: ['rules.json'], tests }));
  expect(runTool('promtool', ['test', 'rules', join(path, 'tests.json')])).toContain('SUCCESS');
});

function expectSpreadOverMachines({ spec: { template } }: Resource): void {
  const terms = template.spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution;
  const { topologyKey, labelSelector } = terms.at(-1).podAffinityTerm;
  expect(topologyKey).toBe('kubernetes.io/hostname');
  expect(template.metadata.labels).toMatchObject(labelSelector.matchLabels);
}

it('the nodes avoid each other on machines without a zone label, beside any affinity of the user', () => {
  expectSpreadOverMachines(find(render({}), 'StatefulSet', 'evenkeel'));
  expectSpreadOverMachines(find(render({ affinity: null }), 'StatefulSet', 'evenkeel'));
  const own = { weight: 1, podAffinityTerm: { topologyKey: 'rack' } };
  const podAntiAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [own] };
  const nodes = find(render({ affinity: { nodeAffinity: {}, podAntiAffinity } }), 'StatefulSet', 'evenkeel');
  expectSpreadOverMachines(nodes);
  expect(nodes.spec.template.spec.affinity).toMatchObject({
    nodeAffinity: {},
    podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [own, {}] },
  });
});

it.each([
  ['brokers', 'StatefulSet', 'broker'],
  ['workers', 'Deployment', 'carts'],
])('the pods of %s.yaml avoid each other on machines without a zone label', (file, kind, name) => {
  expectSpreadOverMachines(
    find(readFileSync(join(ROOT, `deploy/kubernetes/${file}.yaml`), 'utf8'), kind, name),
  );
});
