// The manifests of the eighth example, as Docker and Kubernetes read them.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { serve } from '../../src/cli/commands/serve.ts';
import { checkClusterOptions } from '../../src/cluster/options/check-options.ts';

const folder = new URL('../../examples/08-three-processes/', import.meta.url);
const read = (name: string) => readFileSync(new URL(name, folder), 'utf8');

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly failureThreshold?: number;
}

interface Container {
  readonly name: string;
  readonly image: string;
  readonly imagePullPolicy?: string;
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe: Probe;
}

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly ipFamilyPolicy?: string;
    readonly podManagementPolicy?: string;
    readonly replicas?: number;
    readonly serviceName?: string;
    readonly template?: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

const manifests = parseAllDocuments(read('kubernetes.yaml')).map((each): Manifest => each.toJS());
function find(kind: string, name?: string): Manifest['spec'] {
  const found = manifests.find((each) => each.kind === kind && each.metadata.name === name);
  if (found === undefined) throw new Error(`there is no ${kind} named ${name}`);
  return found.spec;
}
const set = find('StatefulSet', 'configuration');
const member = set.template?.spec.containers[0] as Container;

/** What the image sets, then what the manifest does. */
function settingsOf({ env }: Pick<Container, 'env'>): Readonly<Record<string, string | undefined>> {
  const ofImage = [...read('Dockerfile').matchAll(/^ENV (.*)$/gm)]
    .flatMap(([, line = '']) => line.split(' '))
    .map((pair) => pair.split('='));
  return Object.fromEntries([
    ...ofImage,
    ...env.map(({ name, value }) => [name, value?.replaceAll('$(POD_NAMESPACE)', 'shop')]),
  ]);
}

const RANDOM = 'a-random-text-from-openssl';

const patienceSeconds = (probe?: Probe) =>
  (probe?.periodSeconds ?? 0) * (probe?.failureThreshold ?? 3);

describe('kubernetes.yaml', () => {
  test('finds an image that is on the node only', () => {
    // Without a tag, or with `latest`, Kubernetes asks a registry each time, unless it is told.
    expect(member.imagePullPolicy).toBe('IfNotPresent');
    expect(member.image).toMatch(/:(?!latest$)[\w.-]+$/);
  });

  test('gives a member with a long log the time to read it before it is judged', () => {
    expect(patienceSeconds(member.startupProbe)).toBeGreaterThanOrEqual(1800);
    expect(member.startupProbe?.httpGet).toEqual(member.livenessProbe.httpGet);
    expect(member.livenessProbe.httpGet.path).toBe('/live');
  });

  test('keeps the data in a folder below the mount point, where lost+found is not', () => {
    const { COXSWAIN_DATA: DATA } = settingsOf(member);
    expect(member.volumeMounts.map(({ mountPath }) => mountPath)).toEqual(['/data']);
    expect(DATA).toMatch(/^\/data\/[\w-]+$/);
  });

  test('sets variables with which a member starts, and serves clients in other pods', () => {
    const secrets = { COXSWAIN_SECRET: RANDOM, COXSWAIN_TOKEN: RANDOM };
    expect(Object.keys(settingsOf(member))).toEqual(expect.arrayContaining(Object.keys(secrets)));
    const env = { ...settingsOf(member), ...secrets, COXSWAIN_ID: 'configuration-1' };
    const { api, http, tcp } = checkClusterOptions({}, env);
    expect([api.insecure, tcp.insecure, api.urls?.length]).toEqual([true, undefined, 3]);
    expect(member.ports).toContainEqual({ name: 'http', containerPort: http?.port });
  });

  test('limits the memory, from which the quota for keys follows', () => {
    expect(member).toHaveProperty('resources.limits.memory', '1Gi');
  });

  test('is reached by IPv4 and by IPv6', () => {
    const { COXSWAIN_LISTEN: LISTEN, COXSWAIN_MEMBERS: MEMBERS } = settingsOf(member);
    const port = member.ports.find(({ name }) => name === 'members')?.containerPort;
    expect(LISTEN).toBe(`[::]:${port}`);
    expect(MEMBERS).not.toMatch(/=[\d.[\]:]+,/);
    expect(find('Service', 'configuration').ipFamilyPolicy).toBe('PreferDualStack');
  });

  test('lets members find each other before any of them is ready', () => {
    const service = find('Service', set.serviceName);
    expect(service).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
    const names = Array.from({ length: set.replicas }, (_, at) => `configuration-${at}`);
    const { COXSWAIN_MEMBERS: MEMBERS } = settingsOf(member);
    expect(MEMBERS?.split(',')).toEqual(
      names.map((name) => `${name}=${name}.${set.serviceName}:7400`),
    );
    expect(set.podManagementPolicy).toBe('Parallel');
  });
});

test('certificates.yaml asks for certificates with which a member can call and be called', () => {
  const { containers, volumes } = parse(read('certificates.yaml')).spec.template.spec;
  const [{ args, name, volumeMounts }] = containers;
  const { driver, volumeAttributes } = volumes[0].csi;
  const usages = volumeAttributes[`${driver}/key-usages`].split(',');
  expect(usages).toEqual(expect.arrayContaining(['server auth', 'client auth']));
  // Its id is the name of the pod.
  expect(volumeAttributes[`${driver}/dns-names`]).toMatch(/^\$\{POD_NAME\},/);
  expect({ name, mount: volumeMounts[0] }).toMatchObject({
    name: member.name,
    mount: { name: volumes[0].name },
  });
  for (const [flag, path] of args.slice(1).map((arg: string) => arg.slice(2).split('='))) {
    expect(serve.flags).toHaveProperty(flag);
    expect(path).toMatch(RegExp(`^${volumeMounts[0].mountPath}/(ca.crt|tls.crt|tls.key)$`));
  }
});

test('certificates.yaml covers the names by which clients in other namespaces call', () => {
  const { containers, volumes } = parse(read('certificates.yaml')).spec.template.spec;
  const names = volumes[0].csi.volumeAttributes['csi.cert-manager.io/dns-names']
    .replace(/\$\{POD_NAME\}/g, 'configuration-0')
    .replace(/\$\{POD_NAMESPACE\}/g, 'shop');
  const { hostname } = new URL(settingsOf(containers[0])['COXSWAIN_HTTP_URLS'].split(',')[0]);
  expect(hostname).toMatch(/\.shop\.svc$/);
  expect(names.split(',')).toEqual(expect.arrayContaining([hostname, 'configuration.shop.svc']));
  for (const { env } of [member, containers[0]]) expect(env[0].name).toBe('POD_NAMESPACE');
});

test('compose.yaml gives every member a volume and a port of its own', () => {
  const { services, volumes } = parse(read('compose.yaml'), { merge: true });
  const members: readonly (readonly [string, { volumes: string[]; ports: string[] }])[] =
    Object.entries(services);
  expect(members.map(([id, each]) => [id, ...each.volumes])).toEqual(
    members.map(([id]) => [id, `data-${id}:/data`]),
  );
  // Compose reads one letter and a colon as a Windows drive, on every system.
  expect(Object.keys(volumes)).toEqual(members.map(([id]) => `data-${id}`));
  expect(new Set(members.flatMap(([, { ports }]) => ports)).size).toBe(members.length);
});

test('compose.yaml sets variables with which each member starts at its published URL', () => {
  const { services } = parse(read('compose.yaml').replace(/\$\{.*\}/g, RANDOM), { merge: true });
  for (const [id, { environment, ports }] of Object.entries(services)) {
    const env = { ...settingsOf({ env: [] }), ...environment };
    const { api, http, self } = checkClusterOptions({}, env);
    expect([self.id, api.token]).toEqual([id, RANDOM]);
    expect(api.urls?.map((url) => `${new URL(url).host}:${http?.port}`)).toContain(ports[0]);
  }
});
