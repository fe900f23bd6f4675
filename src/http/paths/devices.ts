// The paths with which an administrator adds, changes and revokes the devices of a hub.
import type { DeviceOptions, Devices } from '../../sync/index.ts';
import { requireRight } from '../access/rights.ts';
import { badRequest, type OutgoingResponse } from '../common/index.ts';
import { type ApiExchange, readFields } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import { nameIn, requireBarePath } from './request-parts.ts';

const NO_HUB =
  'this cluster is not a hub: start its members with the option devices, or COXSWAIN_DEVICES=true';
const ONE_CHANGE =
  'the body must have exactly one of these: grants, "newSecret":true or "retireSecrets":true';

export async function getDevices(exchange: ApiExchange): Promise<OutgoingResponse> {
  const devices = devicesFor(exchange);
  requireBarePath(exchange);
  return jsonResponse(JSON.stringify({ devices: await devices.list() }));
}

/** Adds a device, or changes the one that the path names. */
export async function postDevice(exchange: ApiExchange): Promise<OutgoingResponse> {
  const devices = devicesFor(exchange);
  const site = nameIn(exchange.segments);
  const answer = site === '' ? await add(exchange, devices) : await change(exchange, devices, site);
  return jsonResponse(JSON.stringify(answer), 200, { 'cache-control': 'no-store' });
}

export async function deleteDevice(exchange: ApiExchange): Promise<OutgoingResponse> {
  const devices = devicesFor(exchange);
  const site = nameIn(exchange.segments);
  if (site === '') throw badRequest('the path must end with the name of a device');
  await devices.remove(site);
  return jsonResponse(JSON.stringify({ site }));
}

async function add(exchange: ApiExchange, devices: Devices): Promise<object> {
  const { grants, site } = await readFields(exchange, ['site', 'grants']);
  return { site, ...(await devices.add(site as string, { grants } as DeviceOptions)) };
}

/** Each change is a write of its own, so a request with two changes could fail halfway. */
async function change(exchange: ApiExchange, devices: Devices, site: string): Promise<object> {
  const fields = await readFields(exchange, ['grants', 'newSecret', 'retireSecrets']);
  const { grants, newSecret, retireSecrets } = fields;
  if (Object.keys(fields).length !== 1) throw badRequest(ONE_CHANGE);
  if (newSecret === true) return { site, ...(await devices.rotateSecret(site)) };
  if (retireSecrets === true) await devices.retireSecrets(site);
  else if (grants === undefined) throw badRequest(ONE_CHANGE);
  else await devices.update(site, { grants } as DeviceOptions);
  return { site };
}

function devicesFor({ parts, principal, query }: ApiExchange): Devices {
  requireRight(principal, 'admin');
  if (parts.devices === undefined) throw badRequest(NO_HUB);
  if (query !== '') throw badRequest('this path takes no parameters');
  return parts.devices;
}
