// Follows docs/guides/kubernetes.md on a real control plane. The tests of each group build on one another.
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { createAuthority, issueCertificate } from '../../src/platform/tls/certificate-authority.ts';
import { ControlPlane, type Resource } from './kubernetes/control-plane.ts';
import { Kubelet } from './kubernetes/kubelet.ts';
import { Operator, PACKED_CHART } from './kubernetes/operator.ts';
import { ROOT } from './tools.ts';

const INSTALL = `helm install evenkeel ${PACKED_CHART}`;
const UPGRADE = `helm upgrade evenkeel ${PACKED_CHART} --reuse-values`;
/** The commit of the last release. */
const LAST_RELEASE = '0b2e9721';
const RESTORE = 'deploy/kubernetes/restore.sh evenkeel';
const PATIENTLY = { timeout: 120_000, interval: 1_000 };

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-kubernetes-'));
const api = new ControlPlane(directory);
const kubelet = new Kubelet(api, directory);

beforeAll(async () => {
  chmodSync(directory, 0o755);
  const env = {
    ...process.env,
    GITHUB_SERVER_URL: 'https://example.org',
    GITHUB_REPOSITORY: 'acme/evenkeel',
  };
  const pack = ['scripts/publish/main.ts', 'pack', join(directory, 'release'), 'chart'];
  execFileSync(process.execPath, pack, { cwd: ROOT, env });
  await api.start();
  await kubelet.start();
});

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') {
    for (const { metadata, status } of await api.list('/api/v1/pods'))
      process.stderr.write(`${metadata.name}: ${status.phase} ${JSON.stringify(status.conditions)}\n`);
    for (const { name, output, exitCodes } of [...kubelet.pods.values()].slice(-6))
      process.stderr.write(`--- ${name}, exit codes [${exitCodes.join()}]\n${output.slice(-1_500)}\n`);
  }
  expect(kubelet.troubles.splice(0)).toEqual([]);
});

afterAll(async () => {
  await kubelet.stop();
  await api.stop();
  rmSync(directory, { recursive: true, force: true });
});

const operatorIn = (namespace: string) => new Operator(api, kubelet, directory, namespace).start();
const podsNamed = (name: string) => [...kubelet.pods.values()].filter((pod) => pod.name === name);

/** Lets the API server store objects of these kinds, with any fields. */
async function define(group: string, kinds: string[]): Promise<void> {
  for (const kind of kinds) {
    const plural = `${kind.toLowerCase()}s`;
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    await api.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
    });
    await vi.waitFor(() => api.list(`/apis/${group}/v1/${plural}`), PATIENTLY);
  }
}

/** Waits until exactly the first pods are members, and all of them vote and are ready. */
async function expectQuorum(operator: Operator, count: number): Promise<void> {
  const wanted = Array.from({ length: count }, (_, i) => ({ id: `evenkeel-${i}`, voter: true, ready: true }));
  await vi.waitFor(async () => {
    expect((await operator.json('evenkeel cluster status')).members).toMatchObject(wanted);
    const { status } = await operator.json('kubectl get statefulset evenkeel');
    expect(status).toMatchObject({ replicas: count, readyReplicas: count });
  }, PATIENTLY);
}

describe('an installation that could not work', () => {
  let operator: Operator;
  beforeAll(async () => void (operator = await operatorIn('wrong')));

  it.each([
    ['image.repository=', 'image.repository is missing'],
    ['replicas=3', 'no default StorageClass: set storage.className'],
    ['replicas=8', /replicas.*7/],
    ['replica=5', /'replica'|replica is not allowed/],
    ['tls.source=secrets', 'needs a secret evenkeel-0-tls with ca.crt, tls.crt, tls.key'],
    ['tls.source=cert-manager', 'the cluster has no cert-manager'],
    ['admin.existingSecret=mine', 'needs a secret mine with admin.verifier'],
    ['tls.caSecret=mine', 'needs a secret mine with ca.crt'],
    ['backup.enabled=true', 'backup.claimName is missing'],
    ['monitoring.serviceMonitor=true', 'set monitoring.tokenSecret'],
    ['monitoring.rules=true', 'need the Prometheus Operator'],
  ])('with %s fails at once', async (value, message) => {
    await expect(operator.run(`${INSTALL} --set ${value}`)).rejects.toThrow(message);
  });

  it('gets no pods if they break the restricted policy', async () => {
    await operator.run(
      `${INSTALL} --set storage.className=any,securityContext.allowPrivilegeEscalation=true`,
    );
    const events = () => operator.run('kubectl get events');
    await expect.poll(events, PATIENTLY).toContain('violates PodSecurity "restricted');
    await operator.run('helm uninstall evenkeel');
  });
});

it('the API server accepts a release of another name with every value set', async () => {
  const operator = await operatorIn('values');
  const values = {
    image: { repository: 'registry.example.org/evenkeel', tag: 20270131, pullSecrets: ['registry'] },
    replicas: 7,
    clusterId: 'Prod_1',
    storage: { size: '1Ti', className: 'fast' },
    tls: { hosts: ['evenkeel.example.org'] },
    service: { type: 'LoadBalancer', annotations: { owner: 'streams' } },
    listenHost: '[::]',
    spread: { zones: 'required', nodes: 'required' },
    networkPolicy: { clients: [{ namespaceSelector: { matchLabels: { team: 'streams' } } }] },
    monitoring: { openMetrics: true },
    backup: { enabled: true, claimName: 'backups', tokenSecret: 'backups' },
    extraArgs: ['--audit-log=-'],
    extraEnv: [{ name: 'EVENKEEL_LOG_LEVEL', value: 'debug' }],
    extraVolumes: [{ name: 'jwks', configMap: { name: 'jwks' } }],
    extraVolumeMounts: [{ name: 'jwks', mountPath: '/etc/jwks' }],
    podAnnotations: { owner: 'streams' },
    podLabels: { team: 'streams' },
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ operator: 'Exists' }],
    affinity: { nodeAffinity: {} },
    priorityClassName: 'high',
  };
  writeFileSync(join(operator.directory, 'values.json'), JSON.stringify(values));
  await operator.run('kubectl create priorityclass high --value=1000');
  await operator.run('helm lint --strict deploy/helm/evenkeel -f values.json');
  const { items } = await operator.json(
    'helm template shards deploy/helm/evenkeel -f values.json | kubectl apply --dry-run=server -f -',
  );
  const specOf = (kind: string) => items.find((item: Resource) => item.kind === kind).spec;
  const { template, selector } = specOf('StatefulSet');
  expect(template.metadata.labels).toEqual({ ...selector.matchLabels, team: 'streams' });
  expect(template.spec.containers[0].image).toBe('registry.example.org/evenkeel:20270131');
  expect(template.spec.containers[0].args).toEqual(
    expect.arrayContaining(['--cluster-id=Prod_1', '--listen=[::]:7401', '--open-metrics', '--audit-log=-']),
  );
  const [peers, clients] = specOf('NetworkPolicy').ingress;
  expect(peers).toEqual({ ports: [{ port: 7501, protocol: 'TCP' }], from: [{ podSelector: selector }] });
  expect(clients.from.slice(1)).toEqual(values.networkPolicy.clients);
  expect(specOf('CronJob').jobTemplate.spec.template.metadata.labels).toMatchObject(
    clients.from[0].podSelector.matchLabels,
  );
});

describe('with a default storage class', () => {
  beforeAll(async () => {
    const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
    await api.call('POST', '/apis/storage.k8s.io/v1/storageclasses', {
      metadata: { name: 'standard', annotations },
      provisioner: 'kubernetes.io/no-provisioner',
    });
  });

  describe('the default installation', () => {
    let operator: Operator;
    beforeAll(async () => void (operator = await operatorIn('prod')));
    afterAll(() => operator.run('helm uninstall evenkeel --wait'));

    const secrets = async () => {
      const { items } = await operator.json('kubectl get secrets -l app.kubernetes.io/name=evenkeel');
      return items.map(({ data }: Resource) => data);
    };
    const curl = (path: string, options = '') =>
      operator.run(`curl -qsS --noproxy '*' --cacert ca.crt ${options} https://${operator.endpoint}${path}`);

    it('is a secured quorum in three zones, which serves the console', async () => {
      const notes = await operator.follow('Install');
      await expectQuorum(operator, 3);
      const { items } = await operator.json('kubectl get pods');
      expect(new Set(items.map(({ spec }: Resource) => spec.nodeName)).size).toBe(3);
      expect(await curl('/v1/members', '-i')).toMatch(/^HTTP\/1.1 401/);
      expect(await curl('/', '-i -H accept:text/html')).toMatch(/^HTTP\/1.1 200[^]*<html/);
      const budget = async () => (await operator.json('kubectl get pdb evenkeel')).status.disruptionsAllowed;
      await expect.poll(budget, PATIENTLY).toBe(1);

      const commands = notes.match(/^ {2}(?!.*port-forward).+/gm) ?? [];
      expect(await operator.run(`rm ca.crt admin.token\n${commands.join('\n')}`)).toMatch(/evk_\w+/);
    });

    it('passes `helm test`', async () => {
      expect(await operator.follow('Check the cluster')).toContain('Succeeded');
    });

    it('keeps its keys in an upgrade', async () => {
      const before = await secrets();
      await operator.run(UPGRADE);
      expect(await secrets()).toEqual(before);
    });

    it('stays writable in a rolling restart', async () => {
      const over = new AbortController();
      const restart = operator.follow('Restart or upgrade').finally(() => over.abort());
      const names: string[] = [];
      const write = async () => {
        // The forwarded port ends with its pod, so the service takes its place.
        const host = kubelet.addressOf('evenkeel.prod.svc');
        const name = `during-${names.length}`;
        const status = await operator.run(
          `sed 's/^/authorization: Bearer /' admin.token | curl -qs --noproxy '*' --cacert ca.crt -H @- -o /dev/null ` +
            `-w '%{http_code}' --resolve evenkeel.prod.svc:7401:${host} https://evenkeel.prod.svc:7401/v1/security/tokens ` +
            `-H 'content-type: application/json' -d '{"name":"${name}","role":"view"}'; sleep 1`,
        );
        // A conflict is the repetition of a write whose answer was lost.
        expect(status).toMatch(/^(20\d|409)$/);
        names.push(name);
      };
      while (!over.signal.aborted) await vi.waitFor(write, { timeout: 30_000 });
      await restart;
      await expectQuorum(operator, 3);
      const { items } = await operator.json('evenkeel security token list');
      expect(items.map(({ name }: Resource) => name)).toEqual(expect.arrayContaining(names));
      for (const name of ['evenkeel-0', 'evenkeel-1', 'evenkeel-2'])
        expect(podsNamed(name).map(({ exitCodes }) => exitCodes)).toEqual([[0], []]);
    });

    it('grows to five, shrinks and grows again with the same names, and restarts no other node', async () => {
      await operator.follow('Grow to five nodes');
      await expectQuorum(operator, 5);
      await expect(operator.run(`${UPGRADE} --set replicas=3`)).rejects.toThrow('add --set shrinkTo=3');
      await operator.follow('Shrink to three nodes');
      await expectQuorum(operator, 3);
      await operator.follow('Grow to five nodes');
      await expectQuorum(operator, 5);
      expect(podsNamed('evenkeel-0').map(({ exitCodes }) => exitCodes)).toEqual([[0], []]);
    });

    it('does not offer the old volume of a removed member as a new one', async () => {
      await operator.run('evenkeel member remove evenkeel-4 --yes');
      const pod = podsNamed('evenkeel-4').at(-1);
      await expect.poll(() => pod?.exitCodes.slice(0, 2), PATIENTLY).toEqual([4, 4]);
      expect(pod?.output).toContain('start it with an empty data directory');
      expect((await operator.json('evenkeel member list')).applicants).toEqual([]);
      await operator.follow('Shrink to three nodes');
      await expectQuorum(operator, 3);
    });

    it('replaces a lost volume', async () => {
      const directoryOf = async () => (await operator.json('evenkeel member list')).items[1].directory;
      const before = await directoryOf();
      await operator.follow('Replace a lost volume');
      await expectQuorum(operator, 3);
      expect(await directoryOf()).not.toBe(before);
    });

    it('gives Prometheus the rules of deploy/prometheus, and what it needs to scrape', async () => {
      await define('monitoring.coreos.com', ['ServiceMonitor', 'PrometheusRule']);
      await operator.follow('Monitor');
      const rules = parse(readFileSync(join(ROOT, 'deploy/prometheus/alerts.yml'), 'utf8'));
      const alertsOf = ({ groups }: Resource) =>
        groups.flatMap((group: Resource) => group.rules.map(({ alert }: Resource) => alert));
      const { spec } = await operator.json('kubectl get prometheusrule evenkeel');
      expect(alertsOf(spec)).toEqual(alertsOf(rules));

      const { selector, endpoints } = (await operator.json('kubectl get servicemonitor evenkeel')).spec;
      const labels = Object.entries(selector.matchLabels).map((label) => label.join('='));
      const services = await operator.run(`kubectl get services -l ${labels.join()} -o name`);
      expect(services).toBe('service/evenkeel-peers\n');
      const [{ tlsConfig, authorization }] = endpoints;
      const read = ({ name, key }: Resource) =>
        `kubectl get secret ${name} -o go-template='{{index .data "${key}" | base64decode}}'`;
      const target = `${tlsConfig.serverName}:7401`;
      const metrics = await operator.run(
        `${read(tlsConfig.ca.secret)} > scrape.crt; curl -qfsS --noproxy '*' --cacert scrape.crt ` +
          `-H "authorization: Bearer $(${read(authorization.credentials)})" ` +
          `--resolve ${target}:${kubelet.addressOf('evenkeel-2.evenkeel-peers.prod.svc')} https://${target}/metrics`,
      );
      expect(metrics).toContain('evenkeel_raft_voters{node="evenkeel-2"} 3');
    });

    const expectInSync = () =>
      vi.waitFor(async () => {
        const { items } = await operator.json('evenkeel shard list');
        const inSync = items.map((row: Resource) => `${row.state} ${row.inSync.length}`);
        expect(inSync).toEqual(Array(3).fill('active 3'));
      }, PATIENTLY);

    it('has brokers with the zones of their machines, which restart one after the other', async () => {
      await operator.follow('Brokers and workers');
      const { items } = await operator.json('evenkeel broker list');
      for (const { id, zone, addresses } of items) {
        expect((await operator.json(`kubectl get pod ${id}`)).spec.nodeName).toBe(`machine-${zone}`);
        expect(addresses.copy).toBe(`${kubelet.addressOf(`${id}.brokers.prod.svc`)}:7601`);
        expect(Object.keys(addresses).sort()).toEqual(['copy', 'data-tls']);
      }
      expect(items).toHaveLength(3);
      await operator.run('evenkeel stream create orders --shards 3 --replication-factor 3 --wait');
      await expectInSync();
      await operator.run(
        'kubectl rollout restart statefulset/broker; kubectl rollout status statefulset/broker',
      );
      await expectInSync();
      for (const { id } of items) {
        expect(podsNamed(id).map(({ exitCodes }) => exitCodes)).toEqual([[0], []]);
        expect(podsNamed(id)[0]?.output).toContain(`${id} can stop`);
      }
    });

    it("gives a broker's container its own key and token, and none of another broker", async () => {
      const ids = ['broker-0', 'broker-1', 'broker-2'];
      const secretsOf = (id: string) =>
        [`ca/broker/${id}/tls.key`, `tokens/${id}`].map((file) =>
          readFileSync(join(operator.directory, file), 'utf8').trim(),
        );
      for (const id of ids) {
        const root = podsNamed(id).at(-1)?.rootOf('broker');
        const readable = await operator.run(`find -L ${root} -type f -not -path '*/data/*' -exec cat {} +`);
        const found = ids.map(
          (owner) => secretsOf(owner).filter((secret) => readable.includes(secret)).length,
        );
        expect(found).toEqual(ids.map((owner) => (owner === id ? 2 : 0)));
      }
    });

    it('passes a renewed certificate to a running broker', async () => {
      const pod = podsNamed('broker-1').at(-1)!;
      await operator.follow("Renew a broker's certificate");
      await pod.updateSecrets();
      const { serialNumber } = new X509Certificate(
        readFileSync(join(operator.directory, 'ca/broker/broker-1/tls.crt')),
      );
      await expect.poll(() => pod.output, PATIENTLY).toContain(serialNumber);
      expect([pod.isRunning, pod.exitCodes]).toEqual([true, []]);
    });

    it('backs up, and keeps the latest files', async () => {
      const claim = await api.call('POST', '/api/v1/namespaces/prod/persistentvolumeclaims', {
        metadata: { name: 'evenkeel-backups' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      });
      const files = () => readdirSync(join(kubelet.diskOf(claim), 'evenkeel'));
      // No scheduled run may add a file meanwhile.
      await operator.run(`${UPGRADE} --set backup.keep=1,backup.schedule='0 0 29 2 *'`);
      await operator.follow('Back up');
      const first = files();
      await operator.run('kubectl delete job first-backup');
      await operator.follow('Back up');
      expect(files()).toEqual([expect.stringMatching(/^\d{8}T\d{6}Z\.backup$/)]);
      expect(files()).not.toEqual(first);
      // The restore must not take this for the newest, although its name sorts last.
      writeFileSync(join(kubelet.diskOf(claim), 'evenkeel', 'last.backup'), 'not a backup');
    });

    const claims = async () => {
      const { items } = await operator.json('kubectl get pvc -l app.kubernetes.io/component=node');
      return items.map(({ metadata }: Resource) => metadata.uid);
    };

    it('keeps its nodes and volumes if the backup to restore is damaged, and keeps the failed job', async () => {
      const before = await claims();
      await expect(operator.run(`${RESTORE} --yes --file last.backup`)).rejects.toThrow(
        /restore-check has not succeeded[^]*no volume was deleted/,
      );
      expect(await claims()).toEqual(before);
      expect((await operator.json('kubectl get job evenkeel-restore-check')).status.failed).toBe(1);
      await expectQuorum(operator, 3);
    });

    it('stays stopped, with the other volumes, if the backup cannot be loaded', async () => {
      const [, ...others] = await claims();
      // The quota refuses a new claim even after the first one is deleted.
      await operator.run('kubectl create quota claims --hard persistentvolumeclaims=0');
      const used = { hard: { persistentvolumeclaims: '0' }, used: { persistentvolumeclaims: '0' } };
      await api.call('PATCH', '/api/v1/namespaces/prod/resourcequotas/claims/status', { status: used });
      await expect(operator.run(`${RESTORE} --yes`)).rejects.toThrow(
        /exceeded quota[^]*The nodes stay stopped/,
      );
      await operator.run('kubectl delete quota claims');
      expect(await claims()).toEqual(others);
      expect((await operator.json('kubectl get statefulset evenkeel')).spec.replicas).toBe(0);
      expect((await operator.json('kubectl get cronjob evenkeel-backup')).spec.suspend).toBe(true);
      const folder = join(
        kubelet.diskOf(await operator.json('kubectl get pvc evenkeel-backups')),
        'evenkeel',
      );
      expect(readdirSync(folder).filter((name) => name.startsWith('before-restore-'))).toHaveLength(3);
    });

    it('restores that backup on new volumes, and the brokers return', async () => {
      const before = await claims();
      await operator.follow('Restore');
      expect((await claims()).filter((uid: string) => before.includes(uid))).toEqual([]);
      expect((await operator.json('kubectl get cronjob evenkeel-backup')).spec.suspend).toBe(false);
      await expectQuorum(operator, 3);
      await operator.run('evenkeel cluster health --wait-timeout 2m');
      await expectInSync();
    });

    it('continues after it was uninstalled and installed again', async () => {
      // Since Helm 4.1, the default way to wait has a race with a deletion in the foreground.
      await operator.run(`helm uninstall evenkeel --cascade foreground --wait=legacy; ${INSTALL} --wait`);
      await expectQuorum(operator, 3);
      expect(await operator.run('evenkeel stream list')).toContain('orders');
    });
  });

  it('an upgrade from the last release keeps pods, keys and volumes, also through a change of tls.source', async () => {
    const operator = await operatorIn('upgraded');
    const image = '--set image.repository=evenkeel,image.tag=1';
    const upgrade = `helm upgrade evenkeel ${PACKED_CHART} --reset-then-reuse-values`;
    await operator.run(
      `mkdir old && git -c safe.directory='*' -C ${ROOT} archive ${LAST_RELEASE} deploy/helm | tar -x -C old && ` +
        `helm install evenkeel old/deploy/helm/evenkeel ${image} --wait`,
    );
    const objects = async () => {
      const { items } = await operator.json(
        'kubectl get pods,pvc,secrets -l app.kubernetes.io/name=evenkeel',
      );
      return items.map(({ metadata, data }: Resource) => [
        metadata.name,
        metadata.uid,
        metadata.deletionTimestamp,
        data,
      ]);
    };
    const revision = async () => (await operator.json('kubectl get statefulset evenkeel')).spec.template;
    const before = [await objects(), await revision()];
    await expect(operator.run(`${upgrade} --set tls.source=secrets`)).rejects.toThrow(
      'upgrade with tls.source=helm first',
    );
    await operator.run(`${upgrade} --wait && ${upgrade} --set tls.source=secrets --wait`);
    expect([await objects(), await revision()]).toEqual(before);
    await operator.run('helm uninstall evenkeel --wait');
  });

  it('with spread.nodes=required, pods wait rather than share the three machines', async () => {
    const operator = await operatorIn('spread');
    await operator.run(`${INSTALL} --set replicas=5,spread.nodes=required`);
    const places = async () =>
      (await operator.json('kubectl get pods')).items
        .map(({ spec, status }: Resource) => spec.nodeName ?? status.conditions?.[0]?.reason)
        .sort();
    await expect
      .poll(places, PATIENTLY)
      .toEqual(['Unschedulable', 'Unschedulable', 'machine-a', 'machine-b', 'machine-c']);
    await operator.run('helm uninstall evenkeel --wait');
  });

  it('a correction reaches pods that were never ready once they are deleted', async () => {
    const operator = await operatorIn('corrected');
    await operator.run(`${INSTALL} --set extraArgs={--no-such-option}`);
    await operator.run(
      `kubectl wait pod/evenkeel-{0,1,2} --for create && ${UPGRADE} --set-json 'extraArgs=[]'`,
    );
    await operator.follow('If no pod becomes ready');
    await operator.run('kubectl rollout status statefulset/evenkeel && helm uninstall evenkeel --wait');
  });

  it('an installation with the keys of `security init` is a quorum', async () => {
    const operator = await operatorIn('own-keys');
    await operator.follow('Bring your own keys');
    await operator.run('cp secrets/ca.crt secrets/admin.token .');
    await expectQuorum(operator, 3);
    await operator.run('helm uninstall evenkeel --wait');
  });

  it('an installation with the certificates that it requests from cert-manager is a quorum', async () => {
    await define('cert-manager.io', ['Issuer', 'Certificate']);
    const operator = await operatorIn('cert-manager');
    await operator.run(`${INSTALL} --set tls.source=cert-manager`);
    const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
    const ca = await createAuthority(validity);
    for (const { spec } of (await operator.json('kubectl get certificates.cert-manager.io')).items) {
      if (spec.isCA === true) continue;
      const { cert, key } = await issueCertificate(ca, {
        name: spec.commonName,
        uris: spec.uris,
        hosts: [...spec.dnsNames, ...spec.ipAddresses],
        uses: ['serverAuth', 'clientAuth'].filter((use) =>
          spec.usages.includes(use.replace('A', ' a')),
        ) as never,
        ...validity,
      });
      await api.call('POST', '/api/v1/namespaces/cert-manager/secrets', {
        metadata: { name: spec.secretName },
        stringData: { 'ca.crt': ca.cert, 'tls.crt': cert, 'tls.key': key },
      });
    }
    writeFileSync(join(operator.directory, 'ca.crt'), ca.cert);
    const token = (await operator.json('kubectl get secret evenkeel-admin')).data['admin.token'];
    writeFileSync(join(operator.directory, 'admin.token'), Buffer.from(token, 'base64'), { mode: 0o600 });
    await expectQuorum(operator, 3);
  });
});
