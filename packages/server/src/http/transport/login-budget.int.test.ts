import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { startTenants } from '../../testing/tenants.ts';
import { LoginBudget } from './login-budget.ts';

test('the address with the most slots loses its oldest', () => {
  const budget = new LoginBudget(3);
  const closed: string[] = [];
  for (const name of ['a1', 'b1', 'b2', 'c1']) budget.take(name[0]!, () => closed.push(name));
  expect(closed).toEqual(['b1']);
});

test('strangers of all protocols share one budget, and neither prevent logins nor end sessions', async () => {
  const never = 3_600_000;
  const {
    server,
    root,
    connect: logIn,
  } = await startTenants({ 'limits-pending-logins-max': 8, 'limits-receive-timeout-ms': never });
  onTestFinished(() => server.stop());
  const stream = await server.open('GET', '/notifications?channels=a', { headers: root.headers });
  const closings = [];
  for (const start of [
    'POST /auth/login HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n',
    '\0\0\0\x20',
  ]) {
    const socket = connect(server.running.port)
      .on('error', () => undefined)
      .resume();
    socket.write(start);
    await once(socket, 'connect');
    closings.push(new Promise((resolve) => socket.once('close', resolve)));
  }
  const session = connectHttp2(server.url).on('error', () => undefined);
  closings.push(new Promise((resolve) => session.once('close', resolve)));
  for (let i = 0; i < 20; i++)
    session
      .request({
        ':method': 'POST',
        ':path': '/grpc.health.v1.Health/Check',
        'content-type': 'application/grpc',
      })
      .on('error', () => undefined)
      .write(Buffer.of(0, 0, 0, 1, 0));
  await Promise.all(closings);
  await (await logIn('ann')).sql('SELECT');
  await root.sql("NOTIFY a, 'alive'");
  for await (const chunk of stream) if (String(chunk).includes('alive')) break;
});
