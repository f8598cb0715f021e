//! Strings for the files and logs of a sandbox.

kit::words! {
    /// Strings for the files and logs of a sandbox.
    SandboxWords {
        master: "Master", "主节点 Master";
        no_match: "Nothing matches the filter.", "没有符合筛选条件的内容。";
        sandbox: "Sandbox", "沙箱 Sandbox";
        agent: "Agent", "节点 Agent";
        browse: "Browse", "浏览";
        files: "Files", "文件";
        file_name: "Name", "名称";
        mode: "Mode", "权限";
        size: "Size", "大小";
        modified: "Modified", "修改时间";
        no_files: "No files in this directory.", "此目录中没有文件。";
        copy_path: "Copy path", "复制路径";
        pick_file: "Choose a file to view it here.", "选择一个文件以在此查看。";
        log: "Log", "日志";
        follow: "Follow", "跟随";
        following: "Following", "跟随中";
        retrying: "The file cannot be read. Retrying…", "无法读取文件，正在重试";
        binary: "Binary", "二进制";
        search_log: "Search the file", "搜索文件";
        search_log_hint: "Searches the whole file. Enter goes to the next match, Shift+Enter to the previous one. Case is ignored for the letters A to Z.", "搜索整个文件。按回车跳到下一处，按 Shift+回车跳到上一处。字母 A 到 Z 不区分大小写。";
        loaded_matches: "Matches found so far. Use the arrows to search the rest of the file.", "目前找到的匹配数；点击箭头会继续搜索文件的其余部分。";
        stop_search: "Stop", "停止";
        no_match_in_file: "No match in this file.", "整个文件中没有匹配。";
        from_the_end: "Continued from the end of the file.", "已从文件末尾继续搜索。";
        from_the_beginning: "Continued from the beginning of the file.", "已从文件开头继续搜索。";
        file_replaced: "The file has been replaced. Search again.", "文件已被替换，请重新搜索。";
        match_before: "Previous match", "上一处匹配";
        match_after: "Next match", "下一处匹配";
        wrap: "Wrap", "自动换行";
        jump_latest: "Jump to latest", "跳到最新";
        older: "Older", "较早";
        newer: "Newer", "较新";
        empty_file: "This file is empty.", "此文件为空。";
        stream: "Stream", "输出流";
    }
}
