// The health check of the image: exits with 0 if the server in this container is ready, with or without TLS.
import http from 'node:http';
import https from 'node:https';

const port = process.env.THEMIS_PORT ?? 8080;
// The certificate is not verified, because the request stays in the container and carries no credentials.
const options = { host: '127.0.0.1', port, path: '/readyz', rejectUnauthorized: false };
const isReady = ({ get }) =>
  new Promise((resolve) => {
    get(options, ({ statusCode }) => resolve(statusCode === 200)).on('error', () => resolve(false));
  });

process.exit((await isReady(https)) || (await isReady(http)) ? 0 : 1);
