'use strict';

const [form, cancel, share, progress, stale, verdict, change, addChange] =
    ['form', 'cancel', 'share', 'progress', 'stale', 'verdict', 'change', 'add-change'].map((id) => document.getElementById(id));

// The running search. Aborting its request makes the server kill it.
let running = null;
// The query of the latest search.
let searched = null;

const formQuery = () => new URLSearchParams(new FormData(form)).toString();

function markStale() {
    stale.hidden = searched === null || searched === formQuery();
}

async function* events(response) {
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
        const lines = (rest + chunk.value).split('\n');
        rest = lines.pop();
        yield* lines.map((line) => JSON.parse(line));
    }
}

async function showEvents(query, signal) {
    const response = await fetch(`/ask/events?${query}`, { signal });
    if (!response.ok) {
        throw new Error(`HTTP status ${response.status}`);
    }
    for await (const event of events(response)) {
        signal.throwIfAborted();
        progress.textContent = event.progress ?? '';
        if (event.verdict !== undefined) {
            // The server has escaped the user's text.
            verdict.innerHTML = event.verdict;
            return;
        }
    }
    throw new Error('the connection closed');
}

async function search() {
    running?.abort();
    const current = new AbortController();
    running = current;
    searched = formQuery();
    markStale();
    share.href = `/ask?${searched}&search`;
    share.hidden = false;
    window.history.replaceState(null, '', share.href);
    verdict.replaceChildren();
    progress.textContent = 'Starting';
    cancel.disabled = false;
    try {
        await showEvents(searched, current.signal);
    } catch (error) {
        if (running === current) {
            progress.textContent = current.signal.aborted
                ? 'Cancelled. The search is inconclusive.'
                : `The search failed: ${error.message}. Is “fencepost explore” still running?`;
        }
    }
    if (running === current) {
        cancel.disabled = true;
    }
}

form.addEventListener('submit', (event) => {
    event.preventDefault();
    search();
});
cancel.addEventListener('click', () => running?.abort());
window.addEventListener('pagehide', () => running?.abort());
form.addEventListener('input', markStale);
addChange.addEventListener('click', () => {
    const changes = form.elements.changes;
    changes.value = `${changes.value.trim()}\n${change.value}`.trim();
    change.value = '';
    markStale();
});

if (new URLSearchParams(window.location.search).has('search')) {
    search();
}
