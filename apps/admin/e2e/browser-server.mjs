// Runs the browser in a separate process, because Playwright needs `eval`, which the test process
// disallows.
import { chromium } from 'playwright-core';

const server = await chromium.launchServer({
  executablePath: process.argv[2],
  // Disable the browser's background traffic, so that tests see only the page's requests.
  args: [
    '--disable-gpu',
    '--disable-quic',
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
  ],
});
process.stdout.write(server.wsEndpoint());
// Close the browser when the test process exits or is killed.
process.stdin.on('close', () => void server.close()).resume();
