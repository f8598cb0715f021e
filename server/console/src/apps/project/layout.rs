//! Puts cards into the cells of a grid, and leads lines between them. It knows only numbers.
//!
//! **Invariants:** no two cards share a cell, and no line passes behind a card. The same problem has the same solution, so
//! nothing moves unless a definition changes.

use std::collections::BTreeSet;

use console_data::project::Graph;

/// Cards without lines are spread over at least so many columns.
const MIN_COLUMNS: u32 = 4;
/// The space between two rows, in which long lines run.
const LANE: u32 = 36;
/// How far below a card's top its lines meet it.
const PORT: u32 = 44;
/// The length of an arrowhead.
const TIP: i64 = 5;

/// A card that is to be placed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Node {
    pub(super) column: Preference,
    pub(super) height: u32,
}

/// In which column a card would like to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Preference {
    /// In the first, which then has no other kind.
    First,
    /// As far left as its lines allow.
    Left,
    /// Unless a line leads to it, just before what it leads to.
    Right,
}

type Edge = (usize, usize);
type Cell = (u32, u32);

/// The cell of each card.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) cells: Vec<Cell>,
    pub(super) columns: u32,
    /// With the lane below each.
    pub(super) rows: Vec<u32>,
}

impl Layout {
    pub(super) fn of(nodes: &[Node], edges: &[Edge]) -> Self {
        let forward = without_cycles(nodes, edges);
        let ranks = ranks(nodes, &forward);
        let columns = ranks.iter().map(|it| it + 1).fold(MIN_COLUMNS, u32::max);
        let cells = cells(nodes, &forward, &ranks, columns);
        let mut rows = vec![LANE; cells.iter().map(|it| it.1 as usize + 1).max().unwrap_or(0)];
        for (node, (_, row)) in nodes.iter().zip(&cells) {
            rows[*row as usize] = rows[*row as usize].max(node.height + LANE);
        }
        Self { cells, columns, rows }
    }

    /// The SVG paths of a line and of its arrowhead.
    pub(super) fn wire(&self, (from, to): Edge) -> (String, String) {
        let points = self.route((from, to));
        let mut line = String::new();
        for (at, &(x, y)) in points.iter().enumerate() {
            line += &match at.checked_sub(1).map(|it| points[it]) {
                None => format!("M{x} {y}"),
                Some((_, level)) if level == y => format!("H{x}"),
                Some((left, level)) => {
                    let middle = left.midpoint(x);
                    format!("C{middle} {level} {middle} {y} {x} {y}")
                }
            };
        }
        let points_right = self.cells[from].0 < self.cells[to].0;
        let ((x, y), step) =
            if points_right { (points[points.len() - 1], TIP) } else { (points[0], -TIP) };
        (line, format!("M{} {}l{step} 4 {} 4", i64::from(x) - step, y - 4, -step))
    }

    /// The corners of a line, from left to right. It changes its level only between two columns.
    fn route(&self, (from, to): Edge) -> Vec<(u32, u32)> {
        let (one, other) = (self.cells[from], self.cells[to]);
        let (left, right) = (one.min(other), one.max(other));
        let pitch = Graph::CARD_WIDTH + Graph::GAP;
        let start = (left.0 * pitch + Graph::CARD_WIDTH, self.top(left.1) + PORT);
        let end = (right.0 * pitch, self.top(right.1) + PORT);
        if right.0 == left.0 + 1 {
            return vec![start, end];
        }
        let is_free =
            |row| !self.cells.iter().any(|it| it.1 == row && left.0 < it.0 && it.0 < right.0);
        let level = match [left.1, right.1].into_iter().find(|it| is_free(*it)) {
            Some(row) => self.top(row) + PORT,
            // Lines to different cards keep apart.
            None => self.top(left.1.min(right.1) + 1) - LANE + 10 + (right.0 + right.1) % 3 * 8,
        };
        vec![start, (start.0 + Graph::GAP, level), (end.0 - Graph::GAP, level), end]
    }

    fn top(&self, row: u32) -> u32 {
        self.rows[..row as usize].iter().sum()
    }
}

/// Turns round each edge that would close a cycle. Those nearer to the first column are kept.
fn without_cycles(nodes: &[Node], edges: &[Edge]) -> Vec<Edge> {
    let mut targets = vec![Vec::new(); nodes.len()];
    edges.iter().for_each(|(from, to)| targets[*from].push(*to));
    let mut roots = Vec::from_iter(0..nodes.len());
    roots.sort_by_key(|it| nodes[*it].column != Preference::First);
    // The later a search is done with a card, the further left it belongs.
    let (mut done_at, mut is_seen, mut count) = (vec![0; nodes.len()], vec![false; nodes.len()], 0);
    for root in roots {
        let is_new = !std::mem::replace(&mut is_seen[root], true);
        let mut path = Vec::from_iter(is_new.then_some(root));
        while let Some(&node) = path.last() {
            match targets[node].pop() {
                Some(next) if !std::mem::replace(&mut is_seen[next], true) => path.push(next),
                Some(_) => {}
                None => {
                    count += 1;
                    done_at[node] = count;
                    path.pop();
                }
            }
        }
    }
    let turned =
        |&(from, to): &Edge| if done_at[from] > done_at[to] { (from, to) } else { (to, from) };
    let mut forward = Vec::from_iter(edges.iter().map(turned));
    forward.sort_by_key(|(from, _)| std::cmp::Reverse(done_at[*from]));
    forward
}

/// The column of each card. No edge of `forward` comes before one that leads to its start.
fn ranks(nodes: &[Node], forward: &[Edge]) -> Vec<u32> {
    let second = u32::from(nodes.iter().any(|it| it.column == Preference::First));
    let mut ranks = Vec::from_iter(
        nodes.iter().map(|it| if it.column == Preference::First { 0 } else { second }),
    );
    for &(from, to) in forward {
        ranks[to] = ranks[to].max(ranks[from] + 1);
    }
    for (node, _) in nodes.iter().enumerate().filter(|(_, it)| it.column == Preference::Right) {
        let nearest = forward.iter().filter(|it| it.0 == node).map(|it| ranks[it.1]).min();
        if let Some(nearest) = nearest.filter(|_| forward.iter().all(|it| it.1 != node)) {
            ranks[node] = nearest - 1;
        }
    }
    ranks
}

/// Each card goes level with the first that leads to it, or as little below as it can. Those without lines fill the gaps.
fn cells(nodes: &[Node], forward: &[Edge], ranks: &[u32], columns: u32) -> Vec<Cell> {
    let linked = BTreeSet::from_iter(forward.iter().flat_map(|it| [it.0, it.1]));
    let is_loose =
        |node: &usize| nodes[*node].column != Preference::First && !linked.contains(node);
    let (mut cells, mut taken) = (vec![(0, 0); nodes.len()], BTreeSet::new());
    for column in 0..columns {
        let wish = |node| forward.iter().filter(|it| it.1 == node).map(|it| cells[it.0].1).min();
        let members = (0..nodes.len()).filter(|it| ranks[*it] == column && !is_loose(it));
        let mut members = Vec::from_iter(members.map(|it| (wish(it), it)));
        members.sort_by_key(|(wish, node)| (wish.is_none(), *wish, *node));
        for (wish, node) in members {
            // A card that may be anywhere keeps out of the way of lines.
            let passes = |row, it: &Edge| {
                ranks[it.0] < column && column < ranks[it.1] && cells[it.0].1 == row
            };
            let is_barred = |row| wish.is_none() && forward.iter().any(|it| passes(row, it));
            let mut row = wish.unwrap_or(0);
            while is_barred(row) || !taken.insert((column, row)) {
                row += 1;
            }
            cells[node] = (column, row);
        }
    }
    let second = u32::from(nodes.iter().any(|it| it.column == Preference::First));
    // A card in the way of a line would look like a part of it.
    for &(from, to) in forward {
        taken.extend((cells[from].0..cells[to].0).map(|column| (column, cells[from].1)));
    }
    let free = (0..).flat_map(|row| (second..columns).map(move |column| (column, row)));
    for (node, cell) in (0..nodes.len()).filter(is_loose).zip(free.filter(|it| !taken.contains(it)))
    {
        cells[node] = cell;
    }
    cells
}

#[cfg(test)]
mod tests {
    use super::Preference::{First, Left, Right};
    use super::*;

    fn nodes(all: &[Preference]) -> Vec<Node> {
        all.iter().map(|&column| Node { column, height: 88 }).collect()
    }

    #[test]
    fn requests_run_from_left_to_right_and_a_job_stands_beside_what_it_uses() {
        let (door, web, migrate, db, report, loose) = (0, 1, 2, 3, 4, 5);
        let edges = [(door, web), (web, migrate), (migrate, db), (web, db), (report, db)];
        let layout = Layout::of(&nodes(&[First, Left, Right, Left, Right, Left]), &edges);
        assert_eq!(layout.cells, [(0, 0), (1, 0), (2, 0), (3, 0), (2, 1), (1, 1)]);
        assert_eq!(layout.cells[loose], (1, 1));
        assert_eq!(layout.wire((door, web)), ("M205 44H265".into(), "M260 40l5 4 -5 4".into()));
        assert_eq!(layout.route((web, db)), [(470, 44), (530, 98), (735, 98), (795, 44)]);
    }

    #[test]
    fn cards_without_lines_make_a_grid() {
        let layout = Layout::of(&nodes(&[Left; 6]), &[]);
        assert_eq!(layout.cells, [(0, 0), (1, 0), (2, 0), (3, 0), (0, 1), (1, 1)]);
        assert_eq!(Layout::of(&[], &[]).rows, [0; 0]);
    }

    #[test]
    fn of_two_that_use_each_other_the_one_behind_a_door_comes_first() {
        let layout = Layout::of(&nodes(&[Left, Left, First]), &[(0, 1), (1, 0), (2, 1)]);
        assert_eq!(layout.cells, [(2, 0), (1, 0), (0, 0)]);
        assert_eq!(layout.wire((0, 1)).1, "M475 40l-5 4 5 4", "it points to the left");
    }

    #[test]
    fn in_any_graph_no_cards_overlap_and_no_line_passes_behind_one() {
        let mut state = 7_u64;
        let mut below = |bound: usize| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as usize % bound
        };
        for _ in 0..300 {
            let node = |kind: usize, disks: usize| Node {
                column: [First, Left, Left, Right][kind],
                height: [88, 136, 184][disks],
            };
            let all = Vec::from_iter((0..2 + below(20)).map(|_| node(below(4), below(3))));
            let mut edges =
                Vec::from_iter((0..below(30)).map(|_| (below(all.len()), below(all.len()))));
            edges.retain(|(from, to)| from != to && all[*to].column != First);
            let layout = Layout::of(&all, &edges);
            assert_eq!(BTreeSet::from_iter(&layout.cells).len(), all.len(), "{all:?} {edges:?}");
            for pair in edges
                .iter()
                .flat_map(|it| layout.route(*it).windows(2).map(<[_]>::to_vec).collect::<Vec<_>>())
            {
                let ((left, one), (right, other)) = (pair[0], pair[1]);
                for (node, (column, row)) in all.iter().zip(&layout.cells) {
                    let (x, y) = (column * (Graph::CARD_WIDTH + Graph::GAP), layout.top(*row));
                    let meets = left < x + Graph::CARD_WIDTH
                        && x < right
                        && one.min(other) <= y + node.height
                        && y <= one.max(other);
                    assert!(left < right && !meets, "{pair:?} in {all:?} {edges:?}");
                }
            }
        }
    }
}
