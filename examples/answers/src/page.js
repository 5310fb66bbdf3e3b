const escaped = (text) => text.replace(/[<>&"']/g, (each) => `&#${each.charCodeAt(0)};`);
const asking = (text) => `<a href="/?q=${encodeURIComponent(text)}">${escaped(text)}</a>`;

function passage({ page, title, heading, body, related }) {
  return `<article>
    <h2>${escaped(heading === title ? title : `${title} › ${heading}`)}</h2>
    <p>${escaped(body)}</p>
    <small>${[escaped(page), ...related.map(asking)].join(' · ')}</small>
  </article>`;
}

export function render(question, passages, popular) {
  return `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>Answers</title>
<style>
  :root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; }
  body { max-width: 60rem; margin: 3rem auto; padding: 0 1rem; }
  form { display: flex; gap: 0.5rem; margin-bottom: 1rem; }
  input { flex: 1; min-width: 0; }
  input, button { font: inherit; padding: 0.5rem 1rem; }
  article { border-top: 1px solid #8884; margin-top: 1.5rem; }
  article p { white-space: pre-wrap; overflow-wrap: anywhere; }
  h2 { font-size: 1.1rem; }
</style>
<h1>Ask your documents</h1>
<form><input name="q" aria-label="Question" value="${escaped(question)}" autofocus><button>Ask</button></form>
${popular.length === 0 ? '' : `<small>Often asked: ${popular.map(asking).join(' · ')}</small>`}
${passages.map(passage).join('\n')}`;
}
