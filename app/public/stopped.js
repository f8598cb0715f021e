// A panic leaves the WebAssembly program in an unknown state, so this part cannot be in it.
(function () {
  var KEY = "ekiden-reloaded", PAUSE = 60000, hasStopped = false;
  // A page that stops again soon after its reload would do so for ever.
  function mayReload() {
    try {
      if (Date.now() - sessionStorage.getItem(KEY) < PAUSE) return false;
      sessionStorage.setItem(KEY, Date.now());
      return true;
    } catch (_) { return false; }
  }
  function reload() { location.reload(); }
  function stop() {
    if (hasStopped) return;
    hasStopped = true;
    document.documentElement.dataset.stopped = "";
    // Kept from the program, links and forms work as they do without JavaScript.
    ["click", "submit", "keydown", "input", "beforeunload"].forEach(function (name) {
      addEventListener(name, function (event) { event.stopImmediatePropagation(); }, true);
    });
    addEventListener("popstate", reload);
    var notice = document.getElementById("stopped"), form = document.querySelector("dialog[open] form");
    var reloads = !form && mayReload();
    notice.querySelector("span").textContent = notice.dataset[reloads ? "reloading" : "waiting"];
    notice.hidden = false;
    if (form) form.before(notice);
    if (reloads) setTimeout(reload, 2000);
  }
  addEventListener("ekiden-panic", stop);
  // The program also ends without a panic, for example when its stack overflows.
  function check(error) { if (error instanceof WebAssembly.RuntimeError) stop(); }
  addEventListener("error", function (event) { check(event.error); });
  addEventListener("unhandledrejection", function (event) { check(event.reason); });
})();
