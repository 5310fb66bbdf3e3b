import { ThemeProvider } from '@mui/material/styles';
import { QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import './theme/index.css';
import { theme } from './theme/theme.ts';
import { queryClient } from './server/client.ts';
import { startSession } from './server/session.ts';
import { Shell } from './app/shell.tsx';

await startSession();

createRoot(document.getElementById('root')!).render(
  <StrictMode>
    <ThemeProvider theme={theme} defaultMode="system" modeStorageKey="themis-theme">
      <QueryClientProvider client={queryClient}>
        <Shell />
      </QueryClientProvider>
    </ThemeProvider>
  </StrictMode>,
);
