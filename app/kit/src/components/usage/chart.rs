//! One chart. Only its curves stretch; text and marks are placed in percent, so they keep their size at any width.

use console_data::{Busiest, Chart, Charts, Mark, MarkedEvent, UseOf, UsePeriod, escape};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use wire::attention::Resource;

use super::geometry::{self, highest, value_at};
use crate::boot::{Boot, Lang};
use crate::format;
use crate::i18n::usage::{self as say, Bound, UseWords};

/// The room that the label of a mark needs, in percent of the width.
const LABEL_WIDTH: f64 = 30.0;
/// Marks that are closer would hide each other.
const MARK_WIDTH: f64 = 5.0;

/// What the charts of a panel have in common.
#[derive(Clone, Copy)]
pub(super) struct Shared {
    pub(super) charts: Memo<Charts>,
    pub(super) lang: Lang,
    /// The time whose values are shown in place of the present ones. It stays while the curves move on.
    pub(super) cursor: RwSignal<Option<u64>>,
    pub(super) zone: Signal<Option<i64>>,
}

impl Shared {
    fn period(self) -> UsePeriod {
        self.charts.with(|charts| charts.query.period)
    }

    fn last_step(self) -> usize {
        usize::try_from(self.period().steps()).unwrap_or(1) - 1
    }

    fn first_step(self) -> usize {
        self.charts.with(geometry::first_step)
    }

    /// In steps.
    fn width(self) -> usize {
        self.last_step() - self.first_step()
    }

    /// The times at the left and at the right edge.
    fn edges(self) -> [u64; 2] {
        [self.first_step(), self.last_step()].map(|step| self.start_of(step))
    }

    fn local(self, at_ms: u64) -> u64 {
        at_ms.saturating_add_signed(self.zone.get().unwrap_or(0) * 60_000)
    }

    fn zone_name(self) -> &'static str {
        if self.zone.with(Option::is_some) { "" } else { " UTC" }
    }

    pub(super) fn time(self, at_ms: u64) -> String {
        let local = self.local(at_ms);
        let clock = format::clock_time(local, self.period() == UsePeriod::Hour);
        format!("{} {clock}{}", format::day(self.lang, local), self.zone_name())
    }

    /// The step under the cursor.
    fn step(self) -> Option<usize> {
        let at_ms = self.cursor.get()?;
        let step = self.charts.with(|it| at_ms.saturating_sub(it.start_ms) / it.step_ms.max(1));
        Some(usize::try_from(step).unwrap_or(usize::MAX).clamp(self.first_step(), self.last_step()))
    }

    fn start_of(self, step: usize) -> u64 {
        self.charts.with(|it| it.start_ms + step.min(self.last_step()) as u64 * it.step_ms)
    }

    /// The time of that step.
    fn moment(self) -> Option<String> {
        Some(self.time(self.start_of(self.step()?)))
    }

    fn press(self, event: &KeyboardEvent) {
        let last = self.last_step();
        let at = self.step().unwrap_or(last);
        let next = match event.key().as_str() {
            "ArrowLeft" | "ArrowDown" => at.saturating_sub(1),
            "ArrowRight" | "ArrowUp" => at + 1,
            "PageDown" => at.saturating_sub(12),
            "PageUp" => at + 12,
            "Home" => 0,
            "End" => last,
            "Escape" => return self.cursor.set(None),
            _ => return,
        };
        event.prevent_default();
        self.cursor.set(Some(self.start_of(next)));
    }

    #[cfg_attr(
        not(feature = "hydrate"),
        expect(unused_variables, reason = "only a browser has a pointer")
    )]
    fn point(self, event: &leptos::ev::PointerEvent) {
        #[cfg(feature = "hydrate")]
        if let Ok(x) = usize::try_from(event.offset_x()) {
            let width = usize::try_from(event_target::<web_sys::Element>(event).client_width())
                .unwrap_or(0);
            let step = self.first_step() + (x * self.width() + width / 2) / width.max(1);
            self.cursor.set(Some(self.start_of(step)));
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    Cpu,
    Memory,
    Disk,
    Network,
    Traffic(Measure),
}

/// One of the charts of traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Measure {
    /// Its place in [`Charts::traffic`].
    pub at: usize,
    pub name: &'static str,
    /// Its test id.
    pub hook: &'static str,
    pub unit: &'static str,
    /// The least value at the top of its axis.
    pub least: u8,
    /// Why there is no curve.
    pub excuse: &'static str,
}

/// Stands in for a chart that has just gone.
static NONE: Chart = Chart {
    now: None,
    high: Vec::new(),
    low: Vec::new(),
    limit: Vec::new(),
    allocated: Vec::new(),
    allocated_now: None,
    versions: None,
};

impl Quantity {
    pub(super) const ALL: [Self; 4] = [Self::Cpu, Self::Memory, Self::Disk, Self::Network];

    fn of(self, charts: &Charts) -> &Chart {
        match self {
            Self::Cpu => &charts.cpus,
            Self::Memory => &charts.mem,
            Self::Disk => &charts.disk,
            Self::Network => &charts.received,
            Self::Traffic(it) => charts.traffic.get(it.at).unwrap_or(&NONE),
        }
    }

    fn text(self, value: f64) -> String {
        match self {
            Self::Cpu => format::precise(value),
            Self::Memory | Self::Disk => format::mebibytes(value),
            Self::Network => format!("{}/s", format::bytes(value)),
            Self::Traffic(it) => format::number(value) + it.unit,
        }
    }
}

/// All of a chart that does not depend on the cursor.
#[derive(Clone, PartialEq)]
struct Drawing {
    /// The band, the limit, the second curve, the curve and its end.
    paths: [String; 5],
    /// From the top down.
    axis: [String; 2],
    /// The height and the label of the limit.
    limit: Option<(f64, String)>,
    /// Whether the limit was another at the left edge, so that its label belongs at the right.
    has_new_limit: bool,
    /// Why there is no curve.
    excuse: Option<&'static str>,
}

fn draw(charts: &Charts, quantity: Quantity, lang: Lang) -> Drawing {
    let (chart, words) = (quantity.of(charts), UseWords::of(lang));
    let is_network = quantity == Quantity::Network;
    let (line, second, low) = match &chart.versions {
        Some([old, new]) => (&new.high, &old.high, &[][..]),
        None if is_network => (&chart.high, &charts.sent.high, &chart.low[..]),
        None => (&chart.high, &chart.allocated, &chart.low[..]),
    };
    let (least, is_size) = match quantity {
        Quantity::Cpu => (0.1, false),
        Quantity::Memory | Quantity::Disk => (1.0, true),
        Quantity::Network => (1_024.0, true),
        Quantity::Traffic(it) => (it.least.into(), false),
    };
    let peak = highest(&chart.high).max(highest(second));
    let top = geometry::top(highest(&chart.limit), peak, least, is_size);
    let is_sum = matches!(charts.query.of, UseOf::Cluster | UseOf::Agent(_));
    let bound = match quantity {
        _ if is_sum => Bound::Total,
        Quantity::Cpu | Quantity::Disk if chart.allocated.is_empty() => Bound::Asked,
        _ => Bound::Limit,
    };
    let resource = if quantity == Quantity::Cpu { Resource::Cpus } else { Resource::Mem };
    let excuse = match (quantity, charts.latest_ms) {
        _ if !chart.high.is_empty() || charts.problem.is_some() => None,
        (Quantity::Traffic(it), _) => Some(it.excuse),
        _ if is_network && !is_sum && !charts.cpus.high.is_empty() => Some(words.shares_network),
        (_, Some(_)) if charts.mem.now.is_none() || !charts.cpus.high.is_empty() => {
            Some(words.no_figures)
        }
        _ => Some(words.no_figures_yet),
    };
    Drawing {
        paths: [
            geometry::band(line, low, top),
            geometry::steps(&chart.limit, geometry::first_step(charts), top),
            geometry::line(second, top),
            geometry::line(line, top),
            geometry::end(line, top),
        ],
        axis: [top, top / 2.0].map(|value| quantity.text(value)),
        limit: geometry::last(&chart.limit)
            .map(|limit| (geometry::y(limit, top), say::bound(lang, bound, resource, limit))),
        has_new_limit: chart.limit.iter().find_map(|it| *it) != geometry::last(&chart.limit),
        excuse,
    }
}

/// The values beside the name, each with the class of its key and its label.
fn readings(
    charts: &Charts,
    quantity: Quantity,
    cursor: Option<usize>,
    lang: Lang,
) -> Vec<(&'static str, &'static str, String)> {
    let (chart, words) = (quantity.of(charts), UseWords::of(lang));
    let text =
        |value: Option<f64>| value.map_or_else(|| "-".to_owned(), |value| quantity.text(value));
    let used = |chart: &Chart| {
        let high = text(cursor.map_or(chart.now, |step| value_at(&chart.high, step)));
        let low = cursor.and_then(|step| value_at(&chart.low, step)).map(|low| quantity.text(low));
        low.filter(|low| *low != high && quantity != Quantity::Network)
            .map_or(high.clone(), |low| format!("{low} – {high}"))
    };
    if quantity == Quantity::Network {
        return vec![
            ("line", words.received, used(chart)),
            ("second", words.sent, used(&charts.sent)),
        ];
    }
    if let Some([old, new]) = &chart.versions {
        let busiest = |of: &Busiest| text(cursor.map_or(of.now, |step| value_at(&of.high, step)));
        return vec![("second", words.old, busiest(old)), ("line", words.new, busiest(new))];
    }
    let allocated = cursor.map_or(chart.allocated_now, |step| value_at(&chart.allocated, step));
    let allocated =
        (!chart.allocated.is_empty()).then(|| ("second", words.allocated, text(allocated)));
    let label = if matches!(quantity, Quantity::Traffic(_)) { "" } else { words.used };
    [("line", label, used(chart))].into_iter().chain(allocated).collect()
}

pub(super) fn chart(shared: Shared, quantity: Quantity) -> AnyView {
    let Shared { charts, lang, cursor, .. } = shared;
    let words = UseWords::of(lang);
    let (name, hook) = match quantity {
        Quantity::Cpu => (words.cpu, "use-cpu"),
        Quantity::Memory => (words.memory, "use-memory"),
        Quantity::Disk => (words.disk, "use-disk"),
        Quantity::Network => (words.network, "use-network"),
        Quantity::Traffic(it) => (it.name, it.hook),
    };
    let drawing = Memo::new(move |_| charts.with(|charts| draw(charts, quantity, lang)));
    let readings =
        Memo::new(move |_| charts.with(|charts| readings(charts, quantity, shared.step(), lang)));
    let keys = move || {
        let key = |(class, label, value)| view! { <span><i class=class></i>{label}" "<b>{value}</b></span> };
        readings.get().into_iter().map(key).collect_view()
    };
    let spoken = move || {
        let values: String =
            readings.get().iter().map(|(_, label, value)| format!(", {label} {value}")).collect();
        shared.moment().unwrap_or_else(|| words.now.to_owned()) + &values
    };
    let path = move |at: usize, class: &'static str| view! { <path class=class d=move || drawing.with(|it| it.paths[at].clone())/> };
    let labels = move || {
        let Drawing { axis: [top, half], limit, has_new_limit, excuse, .. } = drawing.get();
        let limit = limit.map(|(y, text)| view! { <span class="limit" class:new=has_new_limit class:low={y > 70.0} style=format!("top:{y}%")>{text}</span> });
        let axis = excuse.is_none().then(|| view! { <span class="y">{top}</span><span class="y half">{half}</span><span class="y zero">"0"</span> });
        view! { {axis}{limit}{excuse.map(|text| view! { <p>{text}</p> })} }
    };
    let place = move || {
        shared
            .step()
            .map(|step| format!("--x:{}%", geometry::x(shared.edges(), shared.start_of(step))))
    };
    view! {
        <div class="chart" data-testid=hook class:stale=move || charts.with(|it| it.mem.now.or(quantity.of(it).now).is_none())>
            <div class="chart-head"><h3>{name}</h3><div class="readings" data-testid="readings">{keys}</div></div>
            <div class="plot">
                <svg viewBox=move || format!("{} 0 {} 100", shared.first_step(), shared.width()) preserveAspectRatio="none" aria-hidden="true">
                    {path(0, "band")}{path(1, "dashed")}{path(2, "second")}{path(3, "line")}{path(4, "line end")}
                </svg>
                {labels}
                {move || axis(shared)}
                {move || marks(shared, quantity)}
                <div class="cursor" style=place aria-hidden="true"><b data-testid="moment">{move || shared.moment()}</b></div>
                <div class="reader" role="slider" tabindex="0" aria-label=name aria-valuemin=move || shared.first_step() aria-valuemax=move || shared.last_step()
                    aria-valuenow=move || shared.step().unwrap_or(shared.last_step()) aria-valuetext=spoken
                    on:keydown=move |event| untrack(|| shared.press(&event))
                    on:pointermove=move |event| untrack(|| shared.point(&event))
                    on:pointerdown=move |event| untrack(|| shared.point(&event))
                    on:mouseleave=move |_| cursor.set(None)
                    on:blur=move |_| { cursor.try_set(None); }
                ></div>
            </div>
        </div>
    }
    .into_any()
}

fn axis(shared: Shared) -> AnyView {
    let (period, edges) = (shared.period(), shared.edges().map(|at_ms| shared.local(at_ms)));
    let ticks = geometry::ticks(edges).enumerate().map(|(at, (x, at_ms))| {
        let time = if period == UsePeriod::Week {
            format::day(shared.lang, at_ms)
        } else {
            format::clock_time(at_ms, false)
        };
        let zone = if at == 0 { shared.zone_name() } else { "" };
        view! { <span class="x" style=format!("left:{x}%")>{time + zone}</span> }
    });
    view! { {ticks.collect_view()}<span class="x now">{UseWords::of(shared.lang).now}</span> }
        .into_any()
}

/// Every chart has the lines. The large ones also have the signs, and only those of the first take the focus.
fn marks(shared: Shared, quantity: Quantity) -> AnyView {
    let (of, marks) = shared.charts.with(|it| (it.query.of.clone(), it.marks.clone()));
    let places: Vec<f64> = marks.iter().map(|it| geometry::x(shared.edges(), it.at_ms)).collect();
    let mark = |(at, mark): (usize, &Mark)| {
        let (x, text) = (places[at], say::mark(shared.lang, mark));
        let before = at.checked_sub(1).map(|at| x - places[at]);
        let after = places.get(at + 1).map(|next| next - x);
        // A label stands left of its sign, because most marks are near the present.
        let has_room = before.unwrap_or(x + 10.0) >= LABEL_WIDTH;
        let title = format!("{text}, {}", shared.time(mark.at_ms));
        let (href, rel) = target(&of, mark);
        let is_copy = quantity != Quantity::Cpu;
        let sign = matches!(quantity, Quantity::Cpu | Quantity::Memory).then(|| view! {
            <a href=href rel=rel title=title.clone() aria-label=title tabindex=is_copy.then_some("-1") aria-hidden=is_copy.then_some("true")
                class:crowded=after.is_some_and(|gap| gap < MARK_WIDTH)>{has_room.then(|| view! { <span>{text}</span> })}</a>
        });
        let is_failure = matches!(mark.event, MarkedEvent::Failure(_));
        view! { <div class="event" class:failure=is_failure style=format!("left:{x}%") data-testid="mark">{sign}</div> }
    };
    marks.iter().enumerate().map(mark).collect_view().into_any()
}

/// Where a mark is explained, and the `rel` of a link to there.
fn target(of: &UseOf, mark: &Mark) -> (String, Option<&'static str>) {
    let failed = |text: &str| (format!("/?c-state=TASK_FAILED&c-q={}#c-tasks", escape(text)), None);
    match (of, &mark.event) {
        (UseOf::App(app) | UseOf::Task { app, .. }, _) => {
            (format!("/ui/apps{app}/-/history?before={}", mark.at_ms + 1), None)
        }
        (_, MarkedEvent::Deployment(_)) => (
            format!("{}/changes", Boot::here().apps_url.trim_end_matches("/apps")),
            Some("external"),
        ),
        (UseOf::Cluster, _) => failed(""),
        (UseOf::Agent(agent) | UseOf::Executor { agent, .. }, _) => failed(agent),
    }
}
