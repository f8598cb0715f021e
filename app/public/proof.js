// A session's cookie counts only with a proof, which this origin keeps. The apps on other ports get the cookie too.
(function () {
  var NAME = "ekiden_proof", PAIR = new RegExp("[?&]" + NAME + "=[^&]*$"), given = new URLSearchParams(location.search);
  function kept() {
    try { return localStorage.getItem(NAME) || ""; } catch (_) { return ""; }
  }
  // `URLSearchParams` would spoil the names of files that are not UTF-8.
  function carrying(url, proof) {
    var search = url.search.replace(PAIR, "");
    url.search = proof ? search + (search ? "&" : "?") + NAME + "=" + proof : search;
    return url.href;
  }
  window.withProof = function (address) {
    var url = new URL(address, location.href);
    return url.origin === location.origin ? carrying(url, kept()) : url.href;
  };
  // Without storage the proof stays in the address, as it does without JavaScript.
  if (given.has(NAME)) try {
    localStorage.setItem(NAME, given.get(NAME));
    history.replaceState(history.state, "", carrying(new URL(location.href), ""));
  } catch (_) {}
  function prove(element, attribute) {
    if (element && element.hasAttribute(attribute)) element.setAttribute(attribute, withProof(element.getAttribute(attribute)));
  }
  addEventListener("submit", function (event) {
    if (event.target.getAttribute("method") !== "post") return;
    prove(event.target, "action");
    prove(event.submitter, "formaction");
  }, true);
  addEventListener("click", function (event) {
    var link = event.target.closest && event.target.closest("a[download]"), bare = link && link.getAttribute("href");
    if (!link) return;
    prove(link, "href");
    // A link that is copied afterwards must not have the proof.
    setTimeout(function () { link.setAttribute("href", bare); });
  }, true);

  // A page that was asked for with the cookie alone comes by way of the sign-in page, which names the session.
  var session = location.pathname === "/ui/sign-in" && given.get("session");
  if (!session) return;
  var boot = JSON.parse(document.documentElement.dataset.boot);
  var other = new URL(boot.cluster_url === "/" ? boot.apps_url : boot.cluster_url, location.href);
  // Behind a proxy, the other console's port may be closed.
  var isOurs = boot.serves_both && location.port && other.protocol === location.protocol;
  var origin = isOurs && given.has("for-other") ? other.origin : location.origin;
  var next = new URL(given.get("next") || "/ui/", origin);
  function leave(address) {
    document.documentElement.hidden = true;
    location.replace(address + location.hash);
  }
  if (next.origin !== origin) return;
  if (kept().startsWith(session + ".")) return leave(carrying(next, kept()));
  if (!isOurs) return;
  if (given.has("for-other")) ["for-other", "session"].forEach(function (name) { given.delete(name); });
  else given.set("for-other", "");
  leave(other.origin + location.pathname + "?" + given);
})();
