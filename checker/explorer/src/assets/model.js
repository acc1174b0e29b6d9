'use strict';

// Keeps a model's page in step with its address. The address has stateright's form: `#/steps/0/2/1?offset=1` is the run that takes
// the actions with these indexes, one step before its end.
(() => {
    /** @param {string} id */
    const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
    const main = /** @type {HTMLElement} */ (document.querySelector('main'));
    const actions = byId('actions');
    /** The run whose view the page has. */
    let loaded = '';
    /** The run that the page was opened for. */
    let opened = '';
    /** Identifies the latest address, so that a slow response to an earlier one is dropped. */
    let visit = 0;

    function address() {
        const [path, query] = window.location.hash.split('?');
        const [, view, ...indexes] = path.split('/').filter((part) => part !== '');
        const choices = view === 'steps' && indexes.length > 0 ? indexes : ['0'];
        const last = choices.length - 1;
        const offset = Number(new URLSearchParams(query).get('offset')) || 0;
        const step = Math.max(0, Math.min(last - offset, last));
        return { run: `/${choices.join('/')}`, state: `/${choices.slice(0, step + 1).join('/')}`, step, last };
    }

    /** @param {string} url */
    async function get(url) {
        const response = await fetch(url).catch(() => {
            throw new Error('Fencepost is not responding. Is “fencepost explore” still running?');
        });
        if (!response.ok) {
            const page = new DOMParser().parseFromString(await response.text(), 'text/html');
            throw new Error(page.querySelector('p')?.textContent ?? response.statusText);
        }
        return response;
    }

    /** If exactly one action is enabled at the end of a run that the user is building, Next takes it. A trace just ends. */
    function onlyAction() {
        const links = actions.querySelectorAll('a');
        const isTrace = loaded === opened && opened !== '/0';
        return links.length === 1 && !isTrace && !main.matches('.waiting') ? links[0] : null;
    }

    /** @param {number} step */
    function go(step) {
        const { run, last, step: current } = address();
        if (step > last) {
            onlyAction()?.click();
        } else if (step === current) {
            show();
        } else {
            window.location.hash = `/steps${run}?offset=${last - step}`;
        }
    }

    /** @param {string} run @param {string} view */
    function insert(run, view) {
        const showsVariables = main.querySelector('#variables[open]') !== null;
        main.innerHTML = view;
        if (showsVariables) {
            byId('variables').setAttribute('open', '');
        }
        main.append(actions);
        // A user who opens a model at its initial state is about to choose its steps.
        if (loaded === '' && run === '/0') {
            actions.setAttribute('open', '');
        }
        opened ||= run;
        loaded = run;
        actions.hidden = false;
        for (const format of ['html', 'trace']) {
            byId(`download-${format}`).setAttribute('href', `run${run}/${format}${window.location.search}`);
        }
        Viewer.open(go);
    }

    /** @param {string} state @param {{action: string, actionIndex: number, state?: string}[]} successors */
    function listActions(state, successors) {
        const { run, step, last } = address();
        const enabled = successors.filter((successor) => successor.state !== undefined);
        actions.children[0].textContent = enabled.length > 0 ? `Enabled actions (${enabled.length})` : 'No action is enabled: this is a terminal state';
        actions.children[1].replaceChildren(...enabled.map((successor) => {
            const item = document.createElement('li');
            const link = item.appendChild(document.createElement('a'));
            const next = `${state}/${successor.actionIndex}`;
            // The action that the run takes next keeps the rest of the run.
            const isOnRun = `${run}/`.startsWith(`${next}/`);
            link.href = isOnRun ? `#/steps${run}?offset=${last - step - 1}` : `#/steps${next}`;
            link.textContent = successor.action;
            return item;
        }));
    }

    async function show() {
        const { run, state, step } = address();
        const own = ++visit;
        byId('problem').hidden = true;
        main.classList.add('waiting');
        try {
            if (run !== loaded) {
                const view = await (await get(`run${run}/view${window.location.search}`)).text();
                if (own !== visit) {
                    return;
                }
                insert(run, view);
            }
            Viewer.select(step);
            const successors = await (await get(`.states${state}`)).json();
            if (own !== visit) {
                return;
            }
            listActions(state, successors);
        } catch (error) {
            if (own !== visit) {
                return;
            }
            byId('problem').textContent = /** @type {Error} */ (error).message;
            byId('problem').hidden = false;
            actions.children[1].replaceChildren();
        }
        main.classList.remove('waiting');
        if (onlyAction()) {
            byId('forth').removeAttribute('disabled');
        }
    }

    function toggleHelp() {
        byId('keys').hidden = !byId('keys').hidden;
    }

    byId('help').addEventListener('click', toggleHelp);
    byId('keys').addEventListener('click', toggleHelp);
    document.addEventListener('keydown', (event) => {
        if (event.key === '?' || (event.key === 'Escape' && !byId('keys').hidden)) {
            toggleHelp();
        }
    });
    window.addEventListener('hashchange', show);
    if (!window.location.hash) {
        window.history.replaceState(null, '', '#/steps/0');
    }
    show();
})();
