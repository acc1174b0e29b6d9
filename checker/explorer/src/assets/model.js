'use strict';

// Adapts the view model of stateright's script, which is loaded after this one, to our page.
window.Fencepost = (() => {
    ko.options.deferUpdates = true;
    const waiting = ko.observable(true);
    const selected = () => window.app.selectedStep();
    // stateright has a placeholder step before the initial state.
    const steps = () => window.app.farthestStep().pathSteps().slice(1);
    const place = () => steps().indexOf(selected());

    // stateright's script requests absolute paths; rewrite them relative to this page.
    const fetchAsIs = window.fetch.bind(window);
    window.fetch = async (address) => {
        if (address === '/.status') {
            // This page runs no search. The status request never resolves, which stops the polling.
            return new Promise(() => {});
        }
        try {
            const answer = await fetchAsIs(address.replace(/^\//, ''));
            if (!answer.ok) {
                throw new Error(sentence(await answer.text()) || answer.statusText);
            }
            // The response omits the list of properties if the model has none.
            const steps = await answer.json();
            return Response.json(steps.map((step) => ({ properties: [], ...step })));
        } catch (error) {
            tell(error instanceof TypeError
                ? 'Fencepost is not responding. Is “fencepost explore” still running?'
                : error.message);
            throw error;
        }
    };

    function sentence(page) {
        const found = new DOMParser().parseFromString(page, 'text/html').querySelector('p');
        return found && found.textContent;
    }

    function tell(text) {
        const problem = document.getElementById('problem');
        problem.textContent = text;
        problem.hidden = false;
        waiting(false);
    }

    window.addEventListener('unhandledrejection', (event) => {
        // Show the error on the page, because users do not see the console.
        event.preventDefault();
        if (document.getElementById('problem').hidden) {
            tell('This URL refers to a step that does not exist in the model.');
        }
    });
    window.addEventListener('hashchange', () => {
        document.getElementById('problem').hidden = true;
        waiting(true);
    });

    // The server appends the markup of a step's panels to its chart.
    function panel(step, name) {
        if (!step.panels) {
            const markup = (step.svg || '').split('</svg>').pop();
            step.panels = new DOMParser().parseFromString(markup, 'text/html');
        }
        return step.panels.querySelector(`[data-panel="${name}"]`)?.innerHTML ?? '';
    }
    const changes = () => panel(selected(), 'changes');
    const state = () => panel(selected(), 'state');

    // The step after which the lasso's cycle begins, while the whole trace is shown.
    function repeatsAfter() {
        const { repeats, places } = document.body.dataset;
        return places !== undefined && window.app.farthestStep().path === places ? Number(repeats) : Infinity;
    }

    function again() {
        const after = repeatsAfter();
        if (after === Infinity) {
            return { text: '', uri: '#' };
        }
        const last = steps().length - 1;
        const uri = window.app.farthestStep().computeUriWithOffset(last - after);
        return after === last
            ? { text: `↻ Stutters forever after step ${after}`, uri }
            : { text: `↻ Loops back to the state after step ${after}: `
                + `steps ${after + 1} to ${last} repeat forever`, uri };
    }

    function path() {
        const all = steps();
        const at = place();
        const after = repeatsAfter();
        return all.map((step, i) => ({
            label: panel(step, 'label'),
            uri: window.app.farthestStep().computeUriWithOffset(all.length - 1 - i),
            chosen: i === at,
            ahead: i > at,
            repeats: i > after,
        }));
    }

    function next() {
        return selected().nextSteps().map((step) => ({
            label: panel(step, 'label'),
            uri: '#/steps' + step.path,
        }));
    }

    function go(to) {
        const there = path()[to] || (to === steps().length && onlyNext());
        if (there) {
            window.location.hash = there.uri.slice(1);
        }
    }

    // If exactly one action is enabled, Next takes it.
    function onlyNext() {
        const can = next();
        return place() === steps().length - 1 && can.length === 1 ? can[0] : null;
    }

    function toggleHelp() {
        const keys = document.getElementById('keys');
        keys.hidden = !keys.hidden;
    }

    function unchanged() {
        if (place() > 0) {
            return 'No visible state change.';
        }
        return steps().length > 1
            ? 'Initial state. “Next →” takes one step, and “⇥” goes to the last.'
            : 'Initial state.';
    }

    function where() {
        const last = steps().length - 1;
        return last < 0 ? '' : `Step ${Math.max(place(), 0)} of ${last}`;
    }

    // Scrolls the chart to show the last step's label, or at least its start.
    function showLast(chart) {
        chart.scrollTop = chart.scrollHeight;
        const last = [...chart.querySelectorAll('[data-step]')].pop();
        if (!last) {
            chart.scrollLeft = 0;
            return;
        }
        const parts = [...last.querySelectorAll('.dot, text:not(.number)')].map((part) => part.getBBox());
        const from = Math.min(...parts.map((part) => part.x)) - 12;
        const to = Math.max(...parts.map((part) => part.x + part.width)) + 12;
        chart.scrollLeft = Math.min(from, Math.max(0, to - chart.clientWidth));
    }

    function showCause(on) {
        document.querySelector('main').classList.toggle('explained', on);
        for (const row of document.querySelectorAll('#cause tr[data-step]')) {
            row.classList.toggle('current', Number(row.dataset.step) === place());
        }
        document.getElementById('show-cause').setAttribute('aria-pressed', on);
        document.getElementById('show-trace').setAttribute('aria-pressed', !on);
    }

    // The run that the cause and the downloads belong to.
    let explained = null;

    // A counterexample opens on its cause. Selecting any step switches to the full trace.
    async function explain() {
        const run = window.app.farthestStep().path;
        const opening = explained === null;
        showCause(false);
        if (run === explained) {
            return;
        }
        explained = run;
        const view = (name) => `run${run}/${name}${window.location.search}`;
        for (const format of ['html', 'trace']) {
            document.getElementById(`download-${format}`).href = view(format);
        }
        const response = await fetchAsIs(view('cause'));
        const cause = response.ok ? await response.text() : '';
        if (run === explained) {
            document.getElementById('cause').innerHTML = cause;
            const tab = document.getElementById('show-cause');
            tab.hidden = cause === '';
            const isViolation = document.querySelector('#cause h3') !== null;
            tab.textContent = isViolation ? 'Cause' : 'Producer IDs';
            // The tour's stops about overflow discuss a row of that table.
            const isDiscussed = !isViolation && document.querySelector('.guide') !== null;
            showCause(opening && cause !== '' && (isDiscussed || place() === steps().length - 1));
        }
    }

    function shown() {
        // A page that opens in the middle of a trace also shows the steps that follow.
        const block = explained === null && place() < steps().length - 1 ? 'center' : 'nearest';
        explain().finally(() => waiting(false));
        // After the bindings have drawn the new step.
        setTimeout(() => {
            const current = document.querySelector('nav.steps [aria-current]');
            if (current) {
                current.scrollIntoView({ block });
            }
            if (place() === steps().length - 1 && repeatsAfter() !== Infinity) {
                document.querySelector('.again').scrollIntoView({ block: 'nearest' });
            }
            const chart = document.getElementById('chart');
            for (const step of chart.querySelectorAll('[data-step]')) {
                step.classList.toggle('repeats', Number(step.dataset.step) > repeatsAfter());
            }
            showLast(chart);
            chart.dispatchEvent(new Event('scroll'));
            for (const name of ['first', 'back']) {
                document.getElementById(name).disabled = place() <= 0;
            }
            document.getElementById('last').disabled = place() >= steps().length - 1;
            document.getElementById('forth').disabled = place() >= steps().length - 1 && !onlyNext();
        });
    }

    window.addEventListener('load', () => {
        window.app.selectedStep.subscribe(shown);
        if (place() >= 0) {
            shown();
        }
        document.getElementById('first').addEventListener('click', () => go(0));
        document.getElementById('last').addEventListener('click', () => go(steps().length - 1));
        document.getElementById('back').addEventListener('click', () => go(place() - 1));
        document.getElementById('forth').addEventListener('click', () => go(place() + 1));
        const chart = document.getElementById('chart');
        window.addEventListener('resize', () => showLast(chart));
        chart.addEventListener('scroll', () => {
            const names = chart.querySelector('.names');
            if (names) {
                names.setAttribute('transform', `translate(0 ${chart.scrollTop})`);
            }
        });
        document.getElementById('show-cause').addEventListener('click', () => showCause(true));
        document.getElementById('show-trace').addEventListener('click', shown);
        chart.parentElement.addEventListener('click', (event) => {
            const step = event.target.closest('[data-step]');
            if (step) {
                shown();
                go(Number(step.dataset.step));
            }
        });
        document.getElementById('help').addEventListener('click', toggleHelp);
        document.getElementById('keys').addEventListener('click', toggleHelp);
        document.addEventListener('keydown', (event) => {
            const at = place();
            const to = { ArrowLeft: at - 1, ArrowUp: at - 1, k: at - 1, ArrowRight: at + 1, ArrowDown: at + 1,
                j: at + 1, Home: 0, End: steps().length - 1 }[event.key];
            if (event.ctrlKey || event.metaKey || event.altKey) {
                return;
            }
            if (event.key === '?' || (event.key === 'Escape' && !document.getElementById('keys').hidden)) {
                toggleHelp();
            } else if (to !== undefined) {
                event.preventDefault();
                go(to);
            }
        });
    });

    if (!window.location.hash) {
        window.history.replaceState(null, '', '#/steps/0');
    }
    const isEnd = () => !waiting() && place() >= 0 && selected().nextSteps().length === 0;
    return { waiting, path, again, next, changes, state, unchanged, where, isEnd };
})();
