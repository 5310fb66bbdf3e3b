import { connect, urlOf } from '../connection.ts';
import { onInterrupt, onNpxExit } from '../interrupt.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupConsole: Setup = (command, terminal) => {
  withUrl(command).action(async (flags: { readonly url?: string }) => {
    const port = terminal.folderPort?.();
    if (port !== undefined) {
      terminal.stdout.write(`  ${port.consoleUrl}   valid until you press Ctrl-C\n`);
      return await new Promise<void>((stop) => {
        onInterrupt(stop);
        onNpxExit(terminal.variables, stop);
      });
    }
    const [first] = urlOf(flags, terminal).split(',');
    const client = connect(flags, terminal);
    try {
      const { code } = await client.request<{ code: string }>('POST', '/auth/codes');
      terminal.stdout.write(`  ${first}/ui#code=${code}   valid for one login within 60 s\n`);
    } finally {
      await client.close();
    }
  });
};
