// The files of the web page, read when this is compiled: `#embed` is of C23 (N3017), and clang tells the build to look
// at them again when they change.

#include "CWebPage.h"

#include <string.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char alarm_js[] = {
#embed "page/alarm.js"
};
static const unsigned char camera_js[] = {
#embed "page/camera.js"
};
static const unsigned char caption_js[] = {
#embed "page/caption.js"
};
static const unsigned char chart_js[] = {
#embed "page/chart.js"
};
static const unsigned char cluster_js[] = {
#embed "page/cluster.js"
};
static const unsigned char commands_js[] = {
#embed "page/commands.js"
};
static const unsigned char dom_js[] = {
#embed "page/dom.js"
};
static const unsigned char figures_js[] = {
#embed "page/figures.js"
};
static const unsigned char graph_js[] = {
#embed "page/graph.js"
};
static const unsigned char hidden_js[] = {
#embed "page/hidden.js"
};
static const unsigned char late_js[] = {
#embed "page/late.js"
};
static const unsigned char layout_js[] = {
#embed "page/layout.js"
};
static const unsigned char links_js[] = {
#embed "page/links.js"
};
static const unsigned char list_js[] = {
#embed "page/list.js"
};
static const unsigned char member_js[] = {
#embed "page/member.js"
};
static const unsigned char members_js[] = {
#embed "page/members.js"
};
static const unsigned char news_js[] = {
#embed "page/news.js"
};
static const unsigned char page_css[] = {
#embed "page/page.css"
};
static const unsigned char page_html[] = {
#embed "page/page.html"
};
static const unsigned char page_js[] = {
#embed "page/page.js"
};
static const unsigned char paint_js[] = {
#embed "page/paint.js"
};
static const unsigned char playground_js[] = {
#embed "page/playground.js"
};
static const unsigned char pointer_js[] = {
#embed "page/pointer.js"
};
static const unsigned char pulse_js[] = {
#embed "page/pulse.js"
};
static const unsigned char push_js[] = {
#embed "page/push.js"
};
static const unsigned char race_js[] = {
#embed "page/race.js"
};
static const unsigned char recording_js[] = {
#embed "page/recording.js"
};
static const unsigned char save_js[] = {
#embed "page/save.js"
};
static const unsigned char seats_js[] = {
#embed "page/seats.js"
};
static const unsigned char story_js[] = {
#embed "page/story.js"
};
static const unsigned char stream_js[] = {
#embed "page/stream.js"
};
static const unsigned char tabs_js[] = {
#embed "page/tabs.js"
};
static const unsigned char timeline_js[] = {
#embed "page/timeline.js"
};
static const unsigned char troubles_js[] = {
#embed "page/troubles.js"
};
static const unsigned char tuples_js[] = {
#embed "page/tuples.js"
};
static const unsigned char waves_js[] = {
#embed "page/waves.js"
};
static const unsigned char words_js[] = {
#embed "page/words.js"
};
static const unsigned char wrong_js[] = {
#embed "page/wrong.js"
};

static const gv_page_file files[] = {
    {"alarm.js", alarm_js, sizeof alarm_js},
    {"camera.js", camera_js, sizeof camera_js},
    {"caption.js", caption_js, sizeof caption_js},
    {"chart.js", chart_js, sizeof chart_js},
    {"cluster.js", cluster_js, sizeof cluster_js},
    {"commands.js", commands_js, sizeof commands_js},
    {"dom.js", dom_js, sizeof dom_js},
    {"figures.js", figures_js, sizeof figures_js},
    {"graph.js", graph_js, sizeof graph_js},
    {"hidden.js", hidden_js, sizeof hidden_js},
    {"late.js", late_js, sizeof late_js},
    {"layout.js", layout_js, sizeof layout_js},
    {"links.js", links_js, sizeof links_js},
    {"list.js", list_js, sizeof list_js},
    {"member.js", member_js, sizeof member_js},
    {"members.js", members_js, sizeof members_js},
    {"news.js", news_js, sizeof news_js},
    {"page.css", page_css, sizeof page_css},
    {"page.html", page_html, sizeof page_html},
    {"page.js", page_js, sizeof page_js},
    {"paint.js", paint_js, sizeof paint_js},
    {"playground.js", playground_js, sizeof playground_js},
    {"pointer.js", pointer_js, sizeof pointer_js},
    {"pulse.js", pulse_js, sizeof pulse_js},
    {"push.js", push_js, sizeof push_js},
    {"race.js", race_js, sizeof race_js},
    {"recording.js", recording_js, sizeof recording_js},
    {"save.js", save_js, sizeof save_js},
    {"seats.js", seats_js, sizeof seats_js},
    {"story.js", story_js, sizeof story_js},
    {"stream.js", stream_js, sizeof stream_js},
    {"tabs.js", tabs_js, sizeof tabs_js},
    {"timeline.js", timeline_js, sizeof timeline_js},
    {"troubles.js", troubles_js, sizeof troubles_js},
    {"tuples.js", tuples_js, sizeof tuples_js},
    {"waves.js", waves_js, sizeof waves_js},
    {"words.js", words_js, sizeof words_js},
    {"wrong.js", wrong_js, sizeof wrong_js},
};

const gv_page_file *gv_page_find(const char *name) {
  for (size_t index = 0; index < sizeof files / sizeof files[0]; index++) {
    if (strcmp(files[index].name, name) == 0) return &files[index];
  }
  return NULL;
}
