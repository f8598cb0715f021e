// Runs in the cluster's start page.
const frame = () => new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
const hook = name => document.querySelector(`[data-testid=${name}]`);

async function until(isDone) {
  while (!isDone()) await frame();
}

// Filters the tasks, and visits the agents. Returns the milliseconds until the next frame, and until the new rows.
window.round = async text => {
  const table = hook("table-active-tasks").closest(".panel"), field = table.querySelector("[data-testid=filter-input]");
  const start = performance.now();
  field.value = text;
  field.dispatchEvent(new Event("input", { bubbles: true }));
  await frame();
  const painted = performance.now();
  await until(() => !table.querySelector(".pager").textContent.includes("10,000"));
  const times = [painted - start, performance.now() - start];
  hook("nav-agents").click();
  await until(() => hook("table-agents"));
  document.querySelector(".brand").click();
  await until(() => hook("table-active-tasks"));
  await frame();
  return times;
};

window.programBytes = async () => {
  const bindings = await import(document.querySelector("link[rel=modulepreload]").href);
  return bindings.initSync().memory.buffer.byteLength;
};
