//! The table of a znode's children.

use console_data::{Page, ZnodeRow};
use kit::components::{Find, Icon, ListLinks, Pager, SortHead, TimeAgo};
use kit::format;
use kit::live::Rows;
use leptos::prelude::*;

use super::{kind_text, name_of};
use crate::i18n::{ClusterWords, ZnodeWords};
use crate::links::znode;

/// Shows one page of children, with filter and pager.
#[component]
pub(super) fn ChildTable(listing: Memo<Page<ZnodeRow>>) -> impl IntoView {
    let (words, cluster) = (ZnodeWords::here(), ClusterWords::here());
    let links = ListLinks::here("");
    let rows = Memo::new(move |_| listing.with(|page| page.rows.clone()));
    let numbers = Memo::new(move |_| listing.with(Page::numbers));
    let total = Memo::new(move |_| listing.with(|page| page.total));
    let has_children = Memo::new(move |_| total.get() > 0);
    let has_rows = Memo::new(move |_| !rows.with(Vec::is_empty));
    let find = move || has_children.get().then(|| view! { <Find links=links/> });
    let table = move || {
        if !has_rows.get() {
            let text = if has_children.get() { cluster.no_match } else { words.no_children };
            return view! { <p class="empty sm" data-testid="empty">{text}</p> }.into_any();
        }
        view! {
            <div class="scroll">
                <table class="tbl" data-testid="table-children">
                    <caption class="sr">{words.children}</caption>
                    <thead>
                        <tr>
                            <SortHead links=links column="name" label=cluster.name default=""/>
                            <th scope="col" class="wide-only">{words.kind}</th>
                            <th scope="col" class="num">{cluster.size}</th>
                            <th scope="col" class="num">{words.children}</th>
                            <th scope="col" class="num wide-only">{cluster.modified}</th>
                        </tr>
                    </thead>
                    <tbody>
                        <Rows rows=rows key=|row: &ZnodeRow| row.path.clone() cells=move |row| view! { <ChildCells row=row/> }/>
                    </tbody>
                </table>
            </div>
            <div class="panel-foot"><Pager links=links numbers=numbers/></div>
        }
        .into_any()
    };
    view! {
        <section class="panel">
            <div class="panel-head">
                <h2>{words.children}<span class="n">{move || format::count(total.get())}</span></h2>
                <span class="grow"></span>
                {find}
            </div>
            {table}
        </section>
    }
}

#[component]
fn ChildCells(row: Memo<ZnodeRow>) -> impl IntoView {
    let words = ZnodeWords::here();
    // The path is the row's key and never changes, so it can be read once, untracked.
    let (href, name) = row.with_untracked(|row| (znode(&row.path), name_of(&row.path)));
    let count = move || row.with(|row| u64::from(row.stat.num_children));
    let modified = Memo::new(move |_| row.with(|row| row.stat.modified_ms));
    view! {
        <td data-testid="cell-name">
            <Icon name=Signal::derive(move || if count() == 0 { "file" } else { "group" })/>
            " "
            <a class="name" href=href>{name}</a>
        </td>
        <td class="dim nowrap wide-only">{move || row.with(|row| kind_text(words, row.kind))}</td>
        <td class="num">{move || row.with(|row| format::bytes(f64::from(row.stat.data_length)))}</td>
        <td class="num">{move || format::count(count())}</td>
        <td class="num muted wide-only"><TimeAgo at=modified/></td>
    }
}
