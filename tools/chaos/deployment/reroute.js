// Is loaded into `coxswain serve`, and sends its connections to other members through the proxies
// of network-thread.ts. ROUTES maps the port of each other member to the port of a proxy.
import { Socket } from 'node:net';

const routes = JSON.parse(process.env.ROUTES);
const { connect } = Socket.prototype;

Socket.prototype.connect = function (options, ...rest) {
  const port = routes[options?.port];
  return connect.call(this, port === undefined ? options : { ...options, port }, ...rest);
};
