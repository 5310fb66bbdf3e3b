import { createTheme, type Shadows } from '@mui/material/styles';

// The console's theme. MUI turns these values into CSS variables, which the style sheets use by name:
// palette.primary.main is --t-palette-primary-main.

const sans =
  'system-ui, -apple-system, "Segoe UI Variable Text", "Segoe UI", Inter, Roboto, "Noto Sans", "Helvetica Neue", Arial, sans-serif';
export const mono =
  'ui-monospace, "SF Mono", SFMono-Regular, Menlo, "Cascadia Mono", Consolas, "JetBrains Mono", "DejaVu Sans Mono", monospace';

const light = {
  background: { default: '#f6f5f1', paper: '#ffffff', sunken: '#faf9f6', hover: '#f3f1ec' },
  divider: '#e5e2da',
  border: { strong: '#cdc8bc', control: '#8d897f' },
  shade: 'rgb(27 29 35 / .15)',
  text: { primary: '#1b1d23', secondary: '#5c5f69', disabled: '#8c8e95' },
  primary: { main: '#2e49c4', dark: '#2339a0', soft: '#ebeefb', contrastText: '#ffffff' },
  success: { main: '#1a7444', soft: '#e6f3eb' },
  warning: { main: '#8a5200', soft: '#fbf0da' },
  error: { main: '#b5262c', soft: '#fbeae8' },
  series: { 1: '#2e49c4', 2: '#b65a12', 3: '#0d7f7a', 4: '#8a3fa8', 5: '#6a7410', 6: '#b8326b' },
  ramp: { 1: '#eceffa', 2: '#cfd7f6', 3: '#a3b2ee', 4: '#6d83e0', 5: '#2e49c4', 6: '#1a2b7c' },
  syntax: {
    clause: '#2e49c4',
    function: '#0b7570',
    string: '#8a5200',
    number: '#a3380f',
    parameter: '#a62a63',
    comment: '#6d6f78',
    name: '#1b1d23',
    attribute: '#4b4e58',
  },
};

const dark: typeof light = {
  background: { default: '#0c0e12', paper: '#13161b', sunken: '#0f1216', hover: '#1b1f26' },
  divider: '#242932',
  border: { strong: '#39404c', control: '#6b7382' },
  shade: 'rgb(0 0 0 / .55)',
  text: { primary: '#e9eaee', secondary: '#a1a6b2', disabled: '#6c7280' },
  primary: { main: '#97a9ff', dark: '#b4c1ff', soft: '#1d2443', contrastText: '#0d1230' },
  success: { main: '#62cb90', soft: '#14291d' },
  warning: { main: '#e6b35a', soft: '#2d2412' },
  error: { main: '#ff8e85', soft: '#351b1b' },
  series: { 1: '#97a9ff', 2: '#f0a064', 3: '#56c7c0', 4: '#cf95ec', 5: '#b9c55a', 6: '#f48db5' },
  ramp: { 1: '#171b29', 2: '#232b4d', 3: '#35437f', 4: '#5267bd', 5: '#8398f5', 6: '#cfd7ff' },
  syntax: {
    clause: '#9fb0ff',
    function: '#6ccdc6',
    string: '#e3bd7c',
    number: '#f0a588',
    parameter: '#f29dc0',
    comment: '#858b98',
    name: '#e9eaee',
    attribute: '#c0c4ce',
  },
};

/** Literal colours for Monaco, which cannot use CSS variables. */
export const palettes = { light, dark } as const;

declare module '@mui/material/styles' {
  interface TypeBackground {
    sunken: string;
    hover: string;
  }
  interface SimplePaletteColorOptions {
    soft?: string;
  }
  interface PaletteColor {
    soft: string;
  }
  interface Palette {
    border: typeof light.border;
    shade: string;
    series: typeof light.series;
    ramp: typeof light.ramp;
    syntax: typeof light.syntax;
  }
  interface PaletteOptions extends Partial<
    Pick<Palette, 'border' | 'shade' | 'series' | 'ramp' | 'syntax'>
  > {}
}

const flat = '0 1px 2px rgb(0 0 0 / .06)';
const menu = '0 0 0 1px var(--t-palette-divider), 0 8px 24px var(--t-palette-shade)';
const dialog = '0 0 0 1px var(--t-palette-border-strong), 0 24px 72px var(--t-palette-shade)';
const shadows = Array.from({ length: 25 }, (_, i) =>
  i === 0 ? 'none' : i < 4 ? flat : i < 16 ? menu : dialog,
) as Shadows;

const text = (size: number, line: number, weight = 400, spacing = '0') => ({
  fontSize: `${size / 16}rem`,
  lineHeight: line / size,
  fontWeight: weight,
  letterSpacing: spacing,
});

export const theme = createTheme({
  cssVariables: { cssVarPrefix: 't', colorSchemeSelector: '[data-theme="%s"]' },
  colorSchemes: { light: { palette: light }, dark: { palette: dark } },
  breakpoints: { values: { xs: 0, sm: 600, md: 900, lg: 1200, xl: 1360 } },
  spacing: 4,
  shape: { borderRadius: 6 },
  shadows,
  typography: {
    fontFamily: sans,
    h1: text(15, 24, 600, '-.005em'), // name of the page
    h2: text(13, 20, 600), // name of a pane
    h3: text(12, 16, 500), // heading of a group
    h4: text(22, 30, 600, '-.017em'), // the sentence of a page
    h5: text(22, 28, 600, '-.02em'), // a number
    body1: text(13, 20),
    body2: text(13, 20),
    caption: text(12, 16),
    button: { ...text(13, 20, 500), textTransform: 'none' },
  },
  components: {
    MuiButtonBase: { defaultProps: { disableRipple: true } },
    MuiButton: {
      defaultProps: { disableElevation: true, color: 'inherit', variant: 'outlined' },
      styleOverrides: {
        root: { minWidth: 0, height: 30, padding: '0 11px' },
        sizeSmall: { height: 26, padding: '0 8px', fontSize: '.75rem' },
      },
    },
    MuiPaper: { styleOverrides: { root: { backgroundImage: 'none' } } },
    MuiTableCell: {
      styleOverrides: {
        root: ({ theme: t }) => ({
          height: 32,
          padding: '0 12px',
          borderColor: t.vars.palette.divider,
        }),
        head: ({ theme: t }) => ({
          color: t.vars.palette.text.secondary,
          fontSize: '.75rem',
          fontWeight: 500,
        }),
      },
    },
    MuiOutlinedInput: {
      styleOverrides: {
        root: { height: 30 },
        notchedOutline: ({ theme: t }) => ({ borderColor: t.vars.palette.border.control }),
      },
    },
  },
});
