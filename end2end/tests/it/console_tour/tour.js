// Runs in the page, because a round trip to the test for each of several hundred steps would take most of the time.
const [fetchNow, open] = [window.fetch.bind(window), new Set()];
window.fetch = (url, options) => {
  const answer = fetchNow(url, options);
  // The log viewer always has a request that waits for new lines.
  if (!/wait=[1-9]/.test(url)) open.add(answer);
  return answer.finally(() => open.delete(answer));
};

// Laying out and painting every page would take longer than everything else.
document.body.style.display = "none";

async function arrival(page, how) {
  const deadline = Date.now() + 20000;
  const isThere = () => location.pathname + location.search === page.url && document.title === page.title
    && document.querySelector("main") && !document.querySelector(".main.late") && open.size === 0;
  do {
    await new Promise(resolve => setTimeout(resolve, 4));
    if ("stopped" in document.documentElement.dataset) throw new Error(`the console stopped ${how}`);
    if (Date.now() > deadline) throw new Error(`"${document.title}" is shown instead of "${page.title}" ${how}`);
  } while (!isThere());
}

function follow(page, how) {
  const link = Object.assign(document.createElement("a"), { href: page.url });
  document.body.append(link);
  link.click();
  link.remove();
  return arrival(page, how);
}

async function read(url) {
  const html = new DOMParser().parseFromString(await (await fetchNow(url)).text(), "text/html");
  if (html.title.startsWith("No data right now")) throw new Error(`${url} came without its data`);
  return html;
}

// One page of each kind: of each route, and of each part behind `/-/` that a link leads to.
window.findPages = async (routes, seeds) => {
  const pattern = route => new RegExp("^" + route.replace(/:\w+/g, "[^/]+").replace(/\*\w+/, ".+") + "$");
  const queue = [...seeds, ...routes.filter(route => !/[:*]/.test(route))], pages = new Map();
  for (const url of queue) {
    const path = url.split("?")[0], route = routes.find(route => pattern(route).test(path));
    const part = /\/-\/\w+/.exec(path)?.[0] ?? "", kind = (route ?? "other") + part;
    if (pages.has(kind)) continue;
    const html = await read(url);
    pages.set(kind, { url, title: html.title, look: [html.title, html.querySelector("h1")?.textContent, part].join() });
    const links = [...html.querySelectorAll("a[href^='/ui']:not([rel])")].map(link => link.getAttribute("href"));
    queue.push(...links.filter(link => !link.includes("modal=")));
  }
  const missing = routes.filter(route => !pages.has(route));
  if (missing.length) throw new Error(`no link leads to ${missing}; give the test an address for it`);
  // Some pages have two routes.
  return [...new Map([...pages.values()].map(page => [page.look, page])).values()];
};

window.goAndReturn = async (from, targets) => {
  if (location.pathname + location.search !== from.url) await follow(from, `on the way to ${from.url}`);
  for (const to of targets) {
    await follow(to, `after a link from ${from.url} to ${to.url}`);
    history.back();
    await arrival(from, `after Back from ${to.url} to ${from.url}`);
  }
};
