import { withClient, type ConnectionFlags } from '../connection.ts';
import { examinationText, examine } from '../doctor/examine.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

/** Distinct from the codes of a failed command and of wrong usage. */
const warningsExitCode = 3;

export const setupDoctor: Setup = (command, terminal, fail) => {
  withUrl(command)
    .option(
      '-n, --namespace <name>',
      'namespace that this command uses for its own requests; choose one in which you have a role',
      'default',
    )
    .option('--json', 'print the findings as JSON', false)
    .addHelpText(
      'after',
      `
Exits with 0 if nothing is wrong, with 3 if there are only warnings, and with 1 if a problem is critical or the
server cannot be reached.`,
    )
    .action((flags: ConnectionFlags & { readonly json: boolean }) =>
      withClient(flags, terminal, async (client) => {
        const examination = await examine(client);
        const findings = examination.findings.map(
          ({ check, severity, title, advice, statements }) => ({
            check,
            severity,
            title,
            advice,
            statements,
          }),
        );
        terminal.stdout.write(
          flags.json ? `${JSON.stringify({ findings })}\n` : examinationText(examination),
        );
        if (findings.some(({ severity }) => severity === 'critical')) fail(exitCodes.failed);
        else if (findings.length > 0) fail(warningsExitCode);
      }),
    );
};
